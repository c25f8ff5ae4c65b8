/* What a consumer group has left to do in a queue, by the replicated state. Every count of lag,
 * dead letters or unfinished work comes from here; core/stats/group_account.h adds what only the
 * leader sees. Reads no paged rows. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_QUEUE_WORK_H
#define BROKER_MACHINE_CONSUMERS_QUEUE_WORK_H

#include "broker/machine/machine.h"

/* A consumer group's offsets and deliveries in one topic. Valid until the next apply. */
struct group_work {
    const struct machine *machine;
    const struct offset_row *row; /* NULL: it has no offset here. */
    const struct pop_place *pops; /* NULL: it has no unacknowledged message. */
};

struct queue_work {
    int64_t offset;  /* As stored, so perhaps outside the queue; -1 if there is none. */
    int64_t next;    /* The first retained message that is neither committed nor popped. */
    uint64_t unread; /* The messages from `next` on. */
    uint64_t popped; /* The messages before it that are not acknowledged. */
};

struct group_work group_work_find(const struct machine *machine, struct slice group,
                                  const struct topic *topic);
/* The same for a caller that has found the row, which may be NULL. */
struct group_work group_work_of_row(const struct machine *machine, const struct offset_row *row,
                                    const struct topic *topic);

struct queue_work queue_work_of(const struct group_work *group, const struct queue *queue);

/* Whether the group's offset is still where the last reset or skip put it. */
bool group_work_is_at_reset(const struct group_work *group, const struct queue *queue);

/* Counts the unread and popped messages in the topic's first `queue_count` queues. */
uint64_t group_work_lag(const struct group_work *group, const struct topic *topic,
                        uint32_t queue_count);

/* The reader of a dead-letter topic is the operator: `raftmq dlq` commits an offset past the
 * letters that it has replayed or purged. */
struct group_work letters_work(const struct machine *machine, const struct topic *topic);
uint64_t unresolved_letters(const struct machine *machine, const struct topic *topic);

#endif
