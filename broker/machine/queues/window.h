/* A topic's deduplication window (decision 0016). Below feature level 4 it is the ring of
 * machine_unique.c, whose entries go on matching applications' keys until they expire. Private to
 * broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_WINDOW_H
#define BROKER_MACHINE_QUEUES_WINDOW_H

#include "broker/machine/identity/identity_keys.h"
#include "broker/machine/machine_internal.h"

/* A message on its way through the window. Borrows the topic and the message's bytes. */
struct arrival {
    const struct topic *topic;
    struct slice key;             /* Empty: the window does not apply. */
    struct slice idempotency_key; /* Not empty: key_window.h applies instead. */
    enum key_author author;
    struct fingerprint print;
    bool delayed; /* It may be withdrawn. */
};

/* `bytes` begins with a valid stored message, and `key` is its UNIQ_KEY. */
struct arrival window_arrival(const struct machine *machine, const struct topic *topic,
                              struct slice bytes, struct slice key);
/* True if it repeats a message of the window; *result is then that message's. */
bool window_repeats(struct machine *machine, const struct arrival *arrival,
                    struct operation_result *result);
/* Remembers its result, for one window from since_ms on. */
void window_add(struct machine *machine, const struct arrival *arrival, uint64_t since_ms,
                const struct operation_result *result);
/* The delayed message at this position is gone, so it may be sent again. Reads nothing. */
void window_withdraw(struct machine *machine, uint64_t topic_id, uint64_t position);
/* Reads what the first three will. The topic is NULL if it does not exist yet. */
void window_foresee(const struct machine *machine, const struct topic *topic,
                    const struct message *message);

/* Was this send of these messages proposed without the comparison that old_window.h
 * asks for? It is then rejected, and the producer's next attempt is compared. */
bool window_needs_comparison(const struct machine *machine, const struct operation *operation,
                             struct slice messages);

#endif
