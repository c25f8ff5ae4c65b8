/* Tells whether an offset beyond a queue's end is invalid, or this replica is only behind.
 *
 * A follower can apply an entry, and hand out its messages, before a leader with a slower disk
 * does. A busy leader may never have applied all that is committed, so it compares with the commit
 * index at the request's arrival: the client cannot have seen more. Loop thread only. */
#ifndef BROKER_CORE_READ_READ_INDEX_H
#define BROKER_CORE_READ_READ_INDEX_H

#include <stdint.h>

struct broker;

struct read_index {
    uint64_t index;
    uint64_t arrived_ms; /* Monotonic. */
};

enum read_index_state {
    READ_INDEX_APPLIED, /* This leader has all that the client can have seen. */
    READ_INDEX_PENDING, /* It will when its own disk has caught up. */
    READ_INDEX_UNKNOWN, /* A follower, or a leader that has not heard from a majority. */
};

/* How long a request waits for its index even if it did not ask to be held. Below the request
 * timeout of every client. */
enum { READ_INDEX_WAIT_MS = 1000 };

/* For a request that arrives now. It stays valid across elections, since a new leader serves only
 * after it has applied all entries of earlier terms. */
struct read_index read_index_take(const struct broker *broker);

enum read_index_state read_index_state(const struct broker *broker, const struct read_index *read);

/* The monotonic time to look again at a request whose index is pending; 0 if it is not pending or
 * has waited long enough. held_until_ms is the request's own monotonic deadline, or 0. */
uint64_t read_index_retry_ms(const struct broker *broker, const struct read_index *read,
                             uint64_t held_until_ms);

#endif
