/* This folder keeps a broker group equal to its source through ordinary client requests. This file
 * copies the messages of all queues. A queue's cursor is its end offset in the local group. An idle
 * queue costs one long poll, and each step visits only queues that have work. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_COPIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_COPIER_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/engine/links/reader.h"
#include "common/base/map.h"

enum { COPY_PULLS_MAX = 128, SWEEP_WINDOW = 32 };

/* The offsets of a queue in the local broker group, as MIRROR_QUEUES last listed them. */
struct queue_sum {
    int64_t first;
    int64_t next;
    int64_t since;
    int64_t expired_ms; /* Retention by age deletes messages stored before this time. */
};

enum queue_health {
    QUEUE_SOUND,
    QUEUE_FAILING, /* The last read or import failed. */
    /* Copying has stopped at a gap, because crossing it would drop messages, which retentionPaused
     * forbids. */
    QUEUE_HALTED,
    QUEUE_DIVERGED, /* The source's offsets no longer refer to the messages that were copied. */
};

struct copy_queue {
    /* Links the queue into the copier's ready, starved or resting list, or into none. */
    struct waker waker;
    struct copy_topic *topic;
    enum queue_health health;
    uint64_t retry_ms;
    struct reader reader;
    int64_t cursor;
    int64_t goal; /* The offset that the running catch-up must copy up to; 0 once it is reached. */
    /* The source's end offset at the last catch-up, even if that catch-up skipped this queue. */
    int64_t owed_end;
    /* The first offset that the source really has, as of the last poll of its bounds. */
    int64_t swept_first;
    /* The first offset that the source reports, even if it lacks the messages there. */
    int64_t stated_first;
    int64_t swept_end;
    /* The store time of the queue's last message at the source; INT64_MAX if unknown. */
    int64_t swept_ms;
    /* Copying waits until continuity.h has compared the existing messages with the source's. */
    bool unproven;
    /* The value of copier.changes when the queue was last compared with the source. */
    uint64_t changes;
    /* The source's end offset at mark_ms. The lag is the time since then, until the copy reaches
     * this offset. */
    int64_t mark;
    uint64_t mark_ms;
    /* The messages read but not yet imported, from batch_offset to reader.next. */
    struct buf batch;
    int64_t batch_offset;
    struct call import;
    size_t import_size;
    /* The earliest due time of the source's timers that may already have fired into this queue; 0
     * if there are none. */
    int64_t doubt_ms;
    struct queue_sum sum;
    /* The remaining members belong to the verifier (cutover/verifier.h). */
    bool verified; /* The queue equals the source's up to verified_end. */
    int64_t verified_since;
    int64_t verified_end;
    /* The verifier accepts that messages below this offset are missing locally. */
    int64_t excused_end;
    /* The offset after the last gap that a local pull has met. sum.first does not show gaps. */
    int64_t own_first;
    int64_t lowest_read; /* The lowest consumer offset in this queue; -1 if there is none. */
};

struct copy_topic {
    struct map_node node;
    struct name name;
    int32_t queue_count;
    /* The number of queues that the source served at the last poll; -1 if unknown. */
    int32_t swept_count;
    struct copy_queue **queues;
};

struct sweep_slot {
    struct name topic;
    enum { SWEEP_STATS, SWEEP_FIRST, SWEEP_END } question;
    int32_t queue_id; /* The queue that the SWEEP_FIRST and SWEEP_END requests ask about. */
    int64_t first;
    struct call call;
};

struct copier {
    struct map topics;
    size_t queue_count;
    /* A version that rises when queues are added or removed, or a consumer group is deleted. */
    uint64_t layout;
    struct flow flow;
    size_t held_size; /* Bytes in batches and imports. */
    struct list ready;
    struct list starved;
    struct list resting;
    size_t unsound;
    size_t halted; /* The number of queues in QUEUE_HALTED; `unsound` includes them. */
    uint64_t progress_ms;
    uint64_t changes;  /* Incremented whenever the source may have recreated a topic. */
    bool has_unproven; /* Some queue has become `unproven` since the last continuity check began. */
    /* The local group lacks a copied topic, so the topics must be written again. */
    bool home_lost_topic;
    /* The state of the periodic sweep, which asks the source for the first and end offsets of all
     * queues. */
    struct rounds sweeps;
    bool sweeping;
    struct buf sweep_names; /* The topics of the running sweep, each ending in a NUL. */
    size_t sweep_at;
    struct sweep_slot sweep[SWEEP_WINDOW];
    /* A catch-up is complete when all messages that the source had at its start have been copied.
     * It skips halted and diverged queues; see copier_left_out(). */
    struct rounds catch_ups;
    enum { CATCH_UP_IDLE, CATCH_UP_SWEEPING, CATCH_UP_COPYING } catch_up;
    uint64_t sweep_ticket;
    size_t short_count;
};

struct copy_lag {
    uint64_t messages;
    uint64_t ms;
    size_t queues;
};

/* The copier must not move in memory afterwards. */
void copier_init(struct copier *copier, const struct context *context);
void copier_close(struct copier *copier);

/* Starts copying a topic that exists on both sides, or changes its number of queues. A queue_count
 * of 0 stops copying it. */
void copier_put_topic(struct copier *copier, struct context *context, struct slice name,
                      int32_t queue_count);
/* Returns NULL if the topic is not being copied. */
struct copy_topic *copier_topic(const struct copier *copier, struct slice name);
struct copy_queue *copier_find(const struct copier *copier, struct slice topic, int64_t queue_id);

/* The remedy that ends an error text about a queue that differs from the source's. It begins with
 * an abort, because a running mirror rejects topic deletions. */
#define COPY_AGAIN                                                                                 \
    "; to copy it again, run `raftmq migrate abort -b %s`, `raftmq topic delete -b %s %s` "        \
    "and `raftmq migrate start -b %s`"
#define COPY_AGAIN_ARGS(context, queue)                                                            \
    (context)->group->name.text, (context)->group->name.text, (queue)->topic->name.text,           \
        (context)->group->name.text

/* Marks the queue as diverged, which stops copying it until its topic is deleted locally. */
void copier_diverge(struct copier *copier, struct context *context, struct copy_queue *queue);

/* Whether the last catch-up failed to copy some queue of this topic to its end. An empty name means
 * any topic, and then the call visits every queue. */
bool copier_left_out(struct copier *copier, struct slice topic);
/* Whether some queue's copy has yet to be compared with the source since this engine started. Such
 * a queue counts as left out meanwhile. Visits every queue. */
bool copier_has_unchecked(struct copier *copier);

/* Advances the copying. With `throttled`, it requests no further messages from the source. */
void copier_step(struct copier *copier, struct context *context, bool throttled);
/* A position and a time that the source is known to have reached; each is 0 if unknown.
 * copier_reach() visits every queue to find them. */
struct source_reach {
    int64_t position; /* A position in the source's commit log. */
    /* A time that both the source's clock and the local clock have passed, since either may be
     * wrong. */
    int64_t time_ms;
};
struct source_reach copier_reach(struct copier *copier, const struct context *context);
/* Returns how far the copy is behind the source. Visits every queue. */
struct copy_lag copier_lag(struct copier *copier, const struct context *context);

/* A list of queues by name, so it stays valid when topics are deleted. A zeroed list is empty. */
struct queue_list {
    struct buf bytes;
    size_t taken;
};

struct queue_entry {
    struct name topic;
    int32_t queue_id;
};

void queue_list_close(struct queue_list *list);
void queue_list_add(struct queue_list *list, const struct copy_queue *queue);
/* Takes the next queue off the list. Returns false if none is left. */
bool queue_list_take(struct queue_list *list, struct queue_entry *out);

#define COPIER_FOREACH(queue, copier)                                                              \
    MAP_FOREACH(queue##_node, &(copier)->topics)                                                   \
    for (struct copy_topic *queue##_topic = CONTAINER_OF(queue##_node, struct copy_topic, node);   \
         queue##_topic != NULL; queue##_topic = NULL)                                              \
        for (struct copy_queue **queue##_at = queue##_topic->queues, *queue;                       \
             queue##_at < queue##_topic->queues + queue##_topic->queue_count &&                    \
             (queue = *queue##_at) != NULL;                                                        \
             queue##_at++)

#endif
