/* The memory that a node's client connections take while they are idle, over all its ports. A leak
 * must reach this bound before the kernel kills the node. Any thread. */
#ifndef BROKER_HOST_RULES_CONNECTION_BYTES_H
#define BROKER_HOST_RULES_CONNECTION_BYTES_H

#include "common/remoting/diagnosis/bounds.h"

/* Bytes, as tests/bench/connection_memory.py measures them. The last two come on top. */
enum { CONNECTION_BYTES_PLAIN = 6000, CONNECTION_BYTES_TLS = 20000, CONNECTION_BYTES_GRPC = 25000 };

/* Valid when zeroed. */
struct connection_bytes {
    _Atomic uint64_t used;
};

/* `limit` is in bytes; 0 means none. */
static inline struct bound_use connection_bytes_use(const struct connection_bytes *bytes,
                                                    uint64_t limit)
{
    return (struct bound_use){bytes->used, limit};
}

static inline bool connection_bytes_admit(const struct connection_bytes *bytes, uint64_t limit)
{
    const struct bound_use use = connection_bytes_use(bytes, limit);
    return use.limit == 0 || use.used < use.limit;
}

/* Changes a connection's part, which begins and must end at 0. A new connection counts as encrypted
 * if it may be, so that a burst of handshakes cannot overshoot the bound. */
static inline void connection_bytes_set(struct connection_bytes *bytes, uint32_t *part,
                                        uint32_t size)
{
    if (size != *part) {
        bytes->used += (uint64_t)size - *part;
        *part = size;
    }
}

static inline uint32_t connection_bytes_of(bool encrypted)
{
    return CONNECTION_BYTES_PLAIN + (encrypted ? CONNECTION_BYTES_TLS : 0);
}

#endif
