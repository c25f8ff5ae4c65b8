/* A topic's deduplication window, which recognizes retried sends by their UNIQ_KEY (decision 0016).
 * Below feature level 4 the window is the ring in machine_unique.c; after an upgrade, the ring's
 * entries still match application-chosen keys until they expire. Private to broker/machine; loop
 * thread only. */
#ifndef BROKER_MACHINE_QUEUES_WINDOW_H
#define BROKER_MACHINE_QUEUES_WINDOW_H

#include "broker/machine/identity/identity_keys.h"
#include "broker/machine/machine_internal.h"

/* A new message that is being checked against the deduplication window. Borrows the topic and the
 * message's bytes. */
struct arrival {
    const struct topic *topic;
    /* The message's UNIQ_KEY; empty if the message is not deduplicated by that key. */
    struct slice key;
    /* If this is not empty, key_window.h deduplicates the message instead. */
    struct slice idempotency_key;
    enum key_author author;
    struct fingerprint print;
    bool delayed; /* The message is delayed, so a recall may remove it from the window. */
};

/* Prepares a message for the window. `bytes` begins with a valid stored message, and `key` is its
 * UNIQ_KEY. */
struct arrival window_arrival(const struct machine *machine, const struct topic *topic,
                              struct slice bytes, struct slice key);
/* True if the message repeats one in the window. *result is then the result of the earlier
 * message. */
bool window_repeats(struct machine *machine, const struct arrival *arrival,
                    struct operation_result *result);
/* Remembers the message and its result for the length of the topic's window, counted from
 * `since_ms`. */
void window_add(struct machine *machine, const struct arrival *arrival, uint64_t since_ms,
                const struct operation_result *result);
/* Removes the delayed message at `position` from the window, so that it can be sent again. Reads no
 * paged rows. */
void window_withdraw(struct machine *machine, uint64_t topic_id, uint64_t position);
/* Requests the rows that window_arrival(), window_repeats() and window_add() will read. `topic` is
 * NULL if it does not exist yet. */
void window_foresee(const struct machine *machine, const struct topic *topic,
                    const struct message *message);

/* True if the operation's messages needed the comparison that old_window.h describes, but were
 * proposed without it. Apply then rejects the operation, and the broker compares the producer's
 * next attempt. */
bool window_needs_comparison(const struct machine *machine, const struct operation *operation,
                             struct slice messages);

#endif
