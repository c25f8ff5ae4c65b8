/* Estimates how long copying a source broker's messages will take, by timing sample pulls. */
#ifndef ADMIN_MIGRATE_ESTIMATE_H
#define ADMIN_MIGRATE_ESTIMATE_H

#include "admin/migrate/survey.h"

struct sample {
    int64_t messages;
    int64_t bytes;
    int64_t elapsed_ms;
};

/* Measures the read rate: pulls the oldest messages of the broker's queues in turn, one pull at a
 * time, for about limit_ms. Commits no offsets. Needs SURVEY_QUEUES, and records errors in the
 * survey. */
struct sample sample_read(struct survey *survey, uint64_t limit_ms);

struct copy_load {
    int64_t messages; /* The number of messages that the source broker retains. */
    /* The size of the source's commit log, an upper bound for the size of its messages. */
    int64_t log_bytes;
    double inflow; /* New messages arriving at the source, per second. */
    int64_t rate;  /* The copy's rate limit in bytes per second, or 0 for none. */
};

struct estimate {
    int64_t bytes;
    double read_rate; /* Messages copied per second within the rate limit, or 0 without a sample. */
    /* The copy's duration. Negative without a sample, or if the copy would never catch up. */
    double seconds;
};

/* Estimates the size and duration of the copy from the sampled read rate. Pure. */
struct estimate estimate_copy(const struct copy_load *load, const struct sample *sample);

#endif
