/* Pulls a range of one queue from the source and from the local group, as a client would, and
 * compares the messages. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_COMPARISON_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_COMPARISON_H

#include "broker/features/mirror/engine/links/scan.h"

struct comparison_side {
    struct scan scan;
    uint64_t sum;
};

/* A zeroed comparison is closed. It must not move in memory while it is open. */
struct comparison {
    bool open;
    bool equal;     /* The result: both sides have the same messages. */
    bool own_moved; /* The local group lacked the beginning of the range. */
    int64_t from;   /* The offsets [from, to) are compared. */
    int64_t to;
    /* The source's messages below this offset have expired. The caller may raise it after
     * opening. */
    int64_t gone;
    /* private from here */
    int64_t end;
    int64_t count_max;
    struct comparison_side source;
    struct comparison_side own;
};

/* The limits on concurrent pulls for the two sides; borrowed while a comparison is open. */
struct comparison_flows {
    struct flow *source;
    struct flow *own;
};

/* Compares the first `count_max` messages of [from, end) that both sides still have. */
void comparison_open(struct comparison *comparison, struct context *context,
                     struct comparison_flows flows, struct slice topic, int32_t queue_id,
                     int64_t from, int64_t end, int64_t count_max);
void comparison_close(struct comparison *comparison);
/* Returns true once comparison->equal is known. A queue that has become shorter counts as
 * different. */
bool comparison_step(struct comparison *comparison, struct context *context, enum copy_part part);

#endif
