/* Pops: consumers that ask for messages, and those that are parked until there are some.
 *
 * What a pop takes is chosen here and decided by apply; it is answered once that is committed. Of
 * one queue and group one pop is under way at a time, so that apply has little to refuse (see
 * pop_take.h). A parked pop waits at its topic, and is looked at again at
 * the end of the loop turn in which something arrived there, or something that was popped is due,
 * or a pop under way has ended. One that only passes over messages which it does not want ends with
 * its time, and nothing is taken for one whose client has given up. Those who only want to be told
 * of messages wait among them, and are told one of a group at a time: the next one when the pop of
 * the first left something, or at the next tick if no pop came of it. Leader only. Loop thread
 * only. Source: PopMessageProcessor, PopLongPollingService, QueueLockManager,
 * NotificationProcessor. */
#ifndef BROKER_CORE_CONSUME_POPS_H
#define BROKER_CORE_CONSUME_POPS_H

#include "broker/core/channel/request.h"
#include "broker/core/channel/wait_list.h"
#include "common/base/map.h"

struct broker;
struct pop;
struct queue;

struct pops {
    struct broker *broker;
    struct wait_list waits; /* struct parked_pop, at struct parked_topic by name */
    struct map lanes;       /* Of pop_take.h */
    struct list again;      /* struct repeating */
    uint32_t turn;          /* Which queue is looked at first. */
    /* The topics at which a delivery is due again before the next tick, by broker_now_ms(). */
    struct heap soon;
    /* The scan of woken topics, which may take several loop iterations. */
    struct list unscanned;        /* wait_place.woken */
    struct wait_entry *scan_next; /* In the topic that is being scanned; NULL between topics. */
    struct wait_entry *scan_last; /* Pops that were parked during the scan come after it. */
};

void pops_init(struct pops *pops, struct broker *broker);
/* None may be under way: their operations have ended. */
void pops_close(struct pops *pops);

/* Serve a pop: answers it, or parks it. Takes the pop. */
void pops_serve(struct pops *pops, struct pop *pop);

/* How many pops of a group wait at a topic, with just this queue id; those who are only to be told
 * do not count. */
size_t pops_waiting(const struct pops *pops, struct slice group, struct slice topic,
                    int32_t queue_id);

/* The consumer group of the pop that wait_list_at() gives. Borrows. */
struct slice pops_group_at(const struct pops *pops, size_t index);

/* Queues of a topic have new messages, or an offset was reset. */
void pops_on_topic_grown(struct pops *pops, struct slice topic);
/* Messages of a topic were acknowledged, which may unblock ordered pops. */
void pops_on_ack(struct pops *pops, struct slice name);

/* We do not lead any more: those who wait are to ask again. */
void pops_on_deposed(struct pops *pops);
/* Look at what was woken; end of the loop turn. */
void pops_turn(struct pops *pops);
/* Answer those whose time is over; wake where something is due. */
void pops_tick(struct pops *pops, uint64_t now_ms);
/* Between two ticks: the broker_now_ms() at which to call pops_wake_due(), or UINT64_MAX. */
uint64_t pops_next_due_ms(const struct pops *pops);
void pops_wake_due(struct pops *pops);

#endif
