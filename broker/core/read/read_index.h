/* Tells whether an offset beyond a queue's end is invalid, or this replica is only behind.
 *
 * A follower can apply an entry, and hand out its messages, before a leader with a slower disk
 * does. A busy leader may never catch up with everything that is committed. So it waits only for
 * the commit index at the request's arrival, because the client cannot have seen more. Loop thread
 * only. */
#ifndef BROKER_CORE_READ_READ_INDEX_H
#define BROKER_CORE_READ_READ_INDEX_H

#include <stdint.h>

struct broker;

struct read_index {
    uint64_t index;
    uint64_t arrived_ms; /* The monotonic time at which the request arrived. */
};

enum read_index_state {
    READ_INDEX_APPLIED, /* This leader has applied every entry that the client can have seen. */
    /* This leader must wait for its own disk before it can apply those entries. */
    READ_INDEX_PENDING,
    /* This replica cannot tell: it is a follower, or has not heard from a majority lately. */
    READ_INDEX_UNKNOWN,
};

/* How long a request waits for the leader to catch up, even if it is not a long poll. This is below
 * the request timeout of every client. */
enum { READ_INDEX_WAIT_MS = 1000 };

/* Captures the commit index for a request that arrives now. The result stays valid across
 * elections, because a new leader serves only after it has applied all entries of earlier terms. */
struct read_index read_index_take(const struct broker *broker);

enum read_index_state read_index_state(const struct broker *broker, const struct read_index *read);

/* The monotonic time to look again at a request whose index is pending; 0 if it is not pending or
 * has waited long enough. held_until_ms is the request's own monotonic deadline, or 0. */
uint64_t read_index_retry_ms(const struct broker *broker, const struct read_index *read,
                             uint64_t held_until_ms);

#endif
