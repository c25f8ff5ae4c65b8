/* Visits the messages of a queue up to a limit, and retries failed reads. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_SCAN_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_SCAN_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/engine/links/reader.h"

/* A zeroed scan is closed. It must not move in memory while it is open. */
struct scan {
    bool open;
    bool moved; /* The scan skipped messages that retention had deleted. */
    struct name topic;
    int64_t limit;
    struct reader reader;
};

typedef void scan_visit(void *argument, const struct message *message);

void scan_open(struct scan *scan, struct peer *peer, struct flow *flow, struct slice topic,
               int32_t queue_id, int64_t from, int64_t limit);
void scan_close(struct scan *scan);
/* Visits the messages that have arrived. Returns TASK_FAILED if the queue has become shorter. The
 * scan stays open in any case. */
enum task scan_step(struct scan *scan, struct context *context, enum copy_part part,
                    scan_visit *visit, void *argument);

/* Finds the first offset that was stored at or after time_ms, or a lower one. Returns true once
 * *offset is set. */
bool scan_search(struct context *context, enum copy_part part, struct call *call, struct peer *peer,
                 struct slice topic, int32_t queue_id, int64_t time_ms, int64_t *offset);

#endif
