/* The part of a topic's deduplication window (window.h) for messages with an idempotency key. These
 * keys have their own table, because the topic's list of home groups may change only once the last
 * key has expired. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_KEY_WINDOW_H
#define BROKER_MACHINE_QUEUES_KEY_WINDOW_H

#include "broker/machine/queues/window.h"

enum { STAMP_TAG = 0x8103, STAMP_TAG_SHIFT = 48 };

static inline bool is_homes_stamp(int64_t queue_offset)
{
    return (uint64_t)queue_offset >> STAMP_TAG_SHIFT == STAMP_TAG;
}

/* True if the message has an idempotency key that this group no longer accepts, because the topic's
 * list of home groups changed or its window was removed. Apply then rejects the message. */
bool key_window_rejects(const struct machine *machine, const struct topic *topic,
                        const struct message *message);

/* These work like the window_*() functions in window.h, for messages with an idempotency key. */
struct arrival key_window_arrival(const struct topic *topic, struct slice bytes);
bool key_window_repeats(struct machine *machine, const struct arrival *arrival,
                        struct operation_result *result);
void key_window_add(struct machine *machine, const struct arrival *arrival,
                    const struct operation_result *result);
void key_window_withdraw(struct machine *machine, uint64_t topic_id, uint64_t position);
void key_window_foresee(const struct machine *machine, const struct topic *topic,
                        const struct message *message);

#endif
