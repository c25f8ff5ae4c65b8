/* Copies the messages of all queues. A queue's cursor is its end in the own group. An idle queue
 * costs one long poll, and a turn visits only queues that have work. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_COPIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_COPIER_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/engine/links/reader.h"
#include "common/base/map.h"

enum { COPY_PULLS_MAX = 128, SWEEP_WINDOW = 32 };

/* A queue as MIRROR_QUEUES last listed it. */
struct queue_sum {
    int64_t first;
    int64_t next;
    int64_t since;
    int64_t expired_ms; /* Retention by age deletes what was stored before. */
};

enum queue_health {
    QUEUE_SOUND,
    QUEUE_FAILING,  /* The last read or import failed. */
    QUEUE_HALTED,   /* Crossing a gap would drop messages, which retentionPaused forbids. */
    QUEUE_DIVERGED, /* The source's offsets mean other messages now. */
};

struct copy_queue {
    struct waker waker; /* On the ready, starved or resting list, or on none. */
    struct copy_topic *topic;
    enum queue_health health;
    uint64_t retry_ms;
    struct reader reader;
    int64_t cursor;
    int64_t goal;         /* Of the catch-up that is under way; 0: reached. */
    int64_t owed_end;     /* The source's end at the last catch-up, even if that left it out. */
    int64_t swept_first;  /* At the source, by the last sweep. */
    int64_t stated_first; /* The same as the source states it, whatever gaps follow. */
    int64_t swept_end;
    int64_t swept_ms; /* The store time of its last message there; INT64_MAX: unknown. */
    bool unproven;    /* Nothing is copied until continuity.h has compared what is here. */
    uint64_t changes; /* Those of the source, when that was last done. */
    int64_t mark;     /* The source's end at mark_ms, which measures the lag. */
    uint64_t mark_ms;
    struct buf batch; /* The messages from batch_offset to reader.next. */
    int64_t batch_offset;
    struct call import;
    size_t import_size;
    int64_t doubt_ms; /* Timers that may have fired into it were due from then on; 0: none. */
    struct queue_sum sum;
    /* The verifier's. */
    bool verified; /* Up to verified_end. */
    int64_t verified_since;
    int64_t verified_end;
    int64_t excused_end; /* Lower offsets may be missing here. */
    int64_t own_first;   /* Behind the last gap that a pull here has met; sum.first hides gaps. */
    int64_t lowest_read; /* Of the consumer groups' offsets; -1: there is none. */
};

struct copy_topic {
    struct map_node node;
    struct name name;
    int32_t queue_count;
    int32_t swept_count; /* The queues that the source serves, by the last sweep; -1: unknown. */
    struct copy_queue **queues;
};

struct sweep_slot {
    struct name topic;
    enum { SWEEP_STATS, SWEEP_FIRST, SWEEP_END } question;
    int32_t queue_id; /* Of the last two questions. */
    int64_t first;
    struct call call;
};

struct copier {
    struct map topics;
    size_t queue_count;
    uint64_t layout; /* Changes when queues come or go, or a consumer group goes. */
    struct flow flow;
    size_t held_size; /* Bytes in batches and imports. */
    struct list ready;
    struct list starved;
    struct list resting;
    size_t unsound;
    size_t halted; /* Of those. */
    uint64_t progress_ms;
    uint64_t changes;     /* Raised whenever the source may have made a topic anew. */
    bool has_unproven;    /* A queue has become so. */
    bool home_lost_topic; /* The metadata must be written again. */
    /* A sweep asks the source for the bounds of all queues. */
    struct rounds sweeps;
    bool sweeping;
    struct buf sweep_names; /* Those still to ask, each with a NUL. */
    size_t sweep_at;
    struct sweep_slot sweep[SWEEP_WINDOW];
    /* A catch-up is complete when all that the source had at its beginning has been copied, except
     * in halted and diverged queues: see copier_left_out(). */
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

/* The copier must not move. */
void copier_init(struct copier *copier, const struct context *context);
void copier_close(struct copier *copier);

/* The topic exists on both sides, with so many queues. 0 removes it. */
void copier_put_topic(struct copier *copier, struct context *context, struct slice name,
                      int32_t queue_count);
/* NULL if it is not copied. */
struct copy_topic *copier_topic(const struct copier *copier, struct slice name);
struct copy_queue *copier_find(const struct copier *copier, struct slice topic, int64_t queue_id);

/* Ends the text of a queue that differs from the source's. A running mirror rejects a deletion. */
#define COPY_AGAIN                                                                                 \
    "; to copy it again, run `raftmq migrate abort -b %s`, `raftmq topic delete -b %s %s` "        \
    "and `raftmq migrate start -b %s`"
#define COPY_AGAIN_ARGS(context, queue)                                                            \
    (context)->group->name.text, (context)->group->name.text, (queue)->topic->name.text,           \
        (context)->group->name.text

/* Ends the queue's copy until its topic is deleted here. */
void copier_diverge(struct copier *copier, struct context *context, struct copy_queue *queue);

/* Whether the last catch-up has not copied some queue of this topic to its end. An empty name
 * stands for any topic, and visits every queue. */
bool copier_left_out(struct copier *copier, struct slice topic);

/* `throttled`: ask the source for no more messages now. */
void copier_step(struct copier *copier, struct context *context, bool throttled);
/* What the source had reached before now; 0 where nothing is known. Visits every queue. */
struct source_reach {
    int64_t position; /* In its commit log. */
    int64_t time_ms;  /* By its clock and by this one, since either may be wrong. */
};
struct source_reach copier_reach(struct copier *copier, const struct context *context);
/* Visits every queue. */
struct copy_lag copier_lag(struct copier *copier, const struct context *context);

/* A list of queues that stays valid when topics go. Zeroed, it is empty. */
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
/* False if none is left. */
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
