/* Writes the Prometheus text format. Any thread, one per writer. */
#ifndef COMMON_HTTP_PROMETHEUS_H
#define COMMON_HTTP_PROMETHEUS_H

#include "common/base/buf.h"
#include "common/base/latency.h"

#define PROMETHEUS_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct prometheus {
    struct buf *out;
    const char *name; /* The name of the current metric family. */
    /* The labels of the next samples. To drop labels, restore the buffer's size. The caller closes
     * it at the end. */
    struct buf labels;
};

/* Begin a family: a counter if the name ends in _total, otherwise a gauge. Borrows name. */
void prometheus_family(struct prometheus *writer, const char *name, const char *help);
void prometheus_histogram_family(struct prometheus *writer, const char *name, const char *help);

/* Add a label. The value may hold any bytes. */
void prometheus_label(struct prometheus *writer, const char *name, struct slice value);
void prometheus_label_number(struct prometheus *writer, const char *name, uint64_t value);

void prometheus_sample(struct prometheus *writer, uint64_t value);
void prometheus_seconds(struct prometheus *writer, uint64_t microseconds);
void prometheus_histogram(struct prometheus *writer, const struct latency *latency);

/* Write the totals of a server's account of rejections. */
struct rejections;
void prometheus_rejections(struct prometheus *writer, struct rejections *account);

/* Write the version, CPU time, memory and start time (ms since the Unix epoch) of this process. */
void prometheus_process(struct prometheus *writer, uint64_t started_ms);

#endif
