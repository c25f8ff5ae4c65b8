/* What the files of broker/core/lite share. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_REQUESTS_LITE_PARTS_H
#define BROKER_FEATURES_LITE_REQUESTS_LITE_PARTS_H

#include "broker/core/channel/wait_list.h"
#include "broker/features/lite/lite.h"
#include "broker/features/lite/state/lite_state.h"

/* A request that waits. Its owner sets the first two fields, and keeps it until `resume` is called:
 * once, at the end of a turn, or while the broker is stopping. Its channel may have closed by then.
 */
struct lite_wait {
    void (*resume)(struct broker *broker, struct lite_wait *wait);
    struct reply_to to;
    /* private from here */
    struct wait_entry entry; /* While it is parked. */
    struct list link;        /* In `soon`, from then until it is resumed. */
};

struct lite_service {
    struct wait_list waits; /* struct lite_wait.entry */
    struct list soon;       /* struct lite_wait.link */
    struct map lanes;       /* Pairs of group and queue with an operation under way. */
    uint64_t leading_since_ms;
    /* Of lite_sweeper.c; times are monotonic. */
    uint32_t sweeps;    /* Under way, and 1 for the look that proposes them. */
    bool sweeps_remain; /* The last look was full, so the next one follows at once. */
    uint64_t sweep_due_ms;
    uint64_t lapse_due_ms;
    struct buf next_space;
    uint64_t next_feed;
};

/* Wait until `key` is woken, or the monotonic until_ms. False if too many wait already, or if its
 * channel has closed. */
bool lite_wait_park(struct broker *broker, struct lite_wait *wait, struct slice key,
                    uint64_t until_ms);
void lite_wait_soon(struct broker *broker, struct lite_wait *wait);
/* Appends the key that a new message of the queue wakes. A client's is its lite_client_key(). */
void lite_queue_key(struct lite_place place, struct buf *out);

/* The waiter may be NULL. Returns STATUS_PENDING; or, without calling the waiter,
 * STATUS_INVALID_ARGUMENT, STATUS_NOT_SUPPORTED, or an error of proposer_begin(). */
enum status lite_propose(struct broker *broker, enum operation_type type,
                         const struct operation_lite *lite, const struct waiter *waiter);

/* Reads topic, consumerGroup and clientId into the operation, and checks that the group is bound to
 * that topic. Errors have a remark. */
WARN_UNUSED enum status lite_read_client(struct broker *broker, struct request *request,
                                         struct operation_lite *lite);

/* The consumer group of a request about an LMQ, from that field. Errors have a remark. */
WARN_UNUSED enum status lmq_read_group(struct request *request, const char *field,
                                       struct slice *group);
/* Such a request of a tool. `topic` is the name that it gives the place. */
enum status process_lmq_admin(struct broker *broker, struct request *request, struct slice topic,
                              struct lite_place place);

/* Proposes the sweeps that are due, and removes clients that have gone silent. */
void lite_sweeper_tick(struct broker *broker);
void lite_sweeper_turn(struct broker *broker);

#endif
