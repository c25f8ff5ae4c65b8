/* Pulls a range of one queue from the source and from the own group, as a client would, and
 * compares the messages. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_COMPARISON_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_COMPARISON_H

#include "broker/features/mirror/engine/links/scan.h"

struct comparison_side {
    struct scan scan;
    uint64_t sum;
};

/* Zeroed, it is closed. It must not move while it is open. */
struct comparison {
    bool open;
    bool equal;     /* The result, */
    bool own_moved; /* and whether the own group lacked the range's beginning. */
    int64_t from;   /* What is compared is [from, to). */
    int64_t to;
    int64_t gone; /* As of struct reader, at the source. The owner may raise it after opening. */
    /* private from here */
    int64_t end;
    int64_t count_max;
    struct comparison_side source;
    struct comparison_side own;
};

/* The flows of the two sides; borrowed while a comparison is open. */
struct comparison_flows {
    struct flow *source;
    struct flow *own;
};

/* Compares the first `count_max` messages of [from, end) that both sides still have. */
void comparison_open(struct comparison *comparison, struct context *context,
                     struct comparison_flows flows, struct slice topic, int32_t queue_id,
                     int64_t from, int64_t end, int64_t count_max);
void comparison_close(struct comparison *comparison);
/* True when the result is known. A queue that has become shorter is not equal. */
bool comparison_step(struct comparison *comparison, struct context *context, enum copy_part part);

#endif
