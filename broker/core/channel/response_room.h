/* Back-pressure on responses that carry messages.
 *
 * A pop gets its response only after its commit, so pausing a connection's input does not limit the
 * output that accumulates for it. Also, the clients behind a follower share one connection, which
 * must never be closed because of one client. So a pop reserves ("promises") its bytes before it
 * takes messages, and waits while too much is reserved or unwritten. Sizes are in bytes. Loop
 * thread only. */
#ifndef BROKER_CORE_CHANNEL_RESPONSE_ROOM_H
#define BROKER_CORE_CHANNEL_RESPONSE_ROOM_H

#include "broker/core/channel/channel.h"

/* Bytes that are reserved for a future response. A zeroed struct reserves nothing. A reservation
 * may outlive its channel. */
struct promise {
    uint64_t channel_id;
    /* The follower's connection that carries the channel; 0 for a direct client. */
    uint64_t carrier_id;
    size_t size;
};

/* Whether a response with that many bytes of messages may be prepared now. */
bool response_has_room(const struct channels *channels, uint64_t channel_id, size_t size);

struct promise response_promise(struct channels *channels, uint64_t channel_id, size_t size);
void response_promise_end(struct channels *channels, struct promise *promise);

/* The final check before any response is queued. Returns false if a body of this size would take
 * buffer space that other clients need. */
bool response_fits(const struct channels *channels, struct channel *channel, size_t size);
/* Whether `size` more bytes may be queued in `out`, the output buffer of a connection between
 * replicas. */
bool response_fits_link(const struct buf *out, size_t size);

#endif
