/* What the files of broker/machine/lite share. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_INTERNAL_H
#define BROKER_FEATURES_LITE_STATE_LITE_INTERNAL_H

#include "broker/features/lite/state/lite_life.h"
#include "broker/features/lite/state/lite_state.h"
#include "broker/features/lite/state/lmq_feeds.h"
#include "broker/machine/machine_internal.h"

enum {
    /* Rows of each kind that one sweep deletes. */
    LITE_SWEEP_ROWS_MAX = LIMITS_PICK(256, 3),
    /* The second byte of a resident row's key. */
    LITE_ROW_SPACE = 's',
    LITE_ROW_SUBSCRIPTION = 'u',
};

struct lite_state {
    struct map spaces;
    uint64_t queues; /* Of all spaces. */
    uint64_t entries;
    uint64_t emptied;
    struct list spaces_dirty;
    struct map feeds;
    struct list feeds_dirty;
    struct buf fired; /* Hints, as lmq_fired_take() gives them. */
    bool fired_overflow;
    struct map clients;
    struct map subscriptions; /* By the client's address and the name. */
    struct map audiences;
    struct list woken;
    uint64_t mark;
};

/* --- lite_rows.c -------------------------------------------------------------------------- */

struct key lite_key_queue(struct lite_place place);
struct key lite_key_entry(struct lite_place place, int64_t offset);
struct key lite_key_cursor(struct lite_place place, struct slice group);
/* `feed` is 0, except for an LMQ by position. */
struct key lite_key_age(struct lite_place place, uint64_t feed, enum lite_age age, uint64_t value);
/* The cursors of all groups in a queue. */
void lite_cursors_begin(struct paged_walk *walk, const struct machine *machine,
                        struct lite_place place, uint32_t ahead);
void lite_queue_write(struct machine *machine, struct lite_place place,
                      const struct lite_queue *queue);
void lite_entry_add(struct machine *machine, struct lite_place place, int64_t offset,
                    const struct lite_entry *entry);
/* The row as it is; zeroed if there is none, or if the group's offsets were deleted since. */
WARN_UNUSED enum status lite_cursor_get(const struct machine *machine, struct lite_place place,
                                        struct slice group, struct lite_cursor *cursor);
void lite_cursor_write(struct machine *machine, struct lite_place place, struct slice group,
                       const struct lite_cursor *cursor);
void lite_rows_delete(struct machine *machine, struct slice topic);
/* NULL if there is no such consumer group. */
const struct group *lite_group_find(const struct machine *machine, struct slice name);

/* --- lite_space.c ------------------------------------------------------------------------- */

/* The space comes with its first queue, and goes with its last. */
void lite_space_count(struct machine *machine, struct slice topic, int64_t queues, int64_t entries);
/* One of its queues becomes an emptied one (1), or ceases to be (-1). */
void lite_space_count_emptied(struct machine *machine, struct slice topic, int64_t step);
enum status lite_space_load(struct machine *machine, struct slice topic, struct slice value);
uint64_t lite_spaces_hash(const struct machine *machine);

/* --- lite_queue.c ------------------------------------------------------------------------- */

/* Applies the operation's message as MESSAGE does, if it is exactly one. */
void lite_store(struct machine *machine, const struct operation *operation,
                struct operation_result *result);
/* `names` is a list. */
void lite_append_all(struct machine *machine, struct slice topic, struct slice names,
                     const struct lite_entry *entry);
void lite_queues_foresee(const struct machine *machine, struct slice topic, struct slice names);
void lite_sweep_foresee(const struct machine *machine, struct lite_place place);

/* --- lmq_feeds.c -------------------------------------------------------------------------- */

/* Count an entry in or out, if it has a feed. */
void lmq_feed_add(struct machine *machine, const struct lite_entry *entry);
void lmq_feed_remove(struct machine *machine, const struct lite_entry *entry);
void lmq_feeds_close(struct lite_state *lite);

/* --- lite_subscription.c ------------------------------------------------------------------ */

/* Make the queue's subscriptions ready: those of one group, or with an empty name all. */
void lite_wake(struct machine *machine, struct lite_place place, struct slice group);
/* Remove the clients of a topic or a group; the other name is empty. */
void lite_clients_delete(struct machine *machine, struct slice topic, struct slice group);
enum status lite_subscription_load(struct machine *machine, struct slice key, struct slice value);
uint64_t lite_subscriptions_hash(const struct machine *machine);
void lite_subscriptions_close(struct lite_state *lite);

#endif
