/* Back-pressure on responses with messages.
 *
 * A pop is answered only after its commit, so pausing a connection's input does not bound what
 * gathers for it. And the clients behind a follower share one connection, which must never be
 * closed for the sake of one. So a pop promises its bytes before it takes messages, and waits while
 * too much is promised or unwritten. Sizes in bytes. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_RESPONSE_ROOM_H
#define BROKER_CORE_CHANNEL_RESPONSE_ROOM_H

#include "broker/core/channel/channel.h"

/* Zeroed: none. It may outlive its channel. */
struct promise {
    uint64_t channel_id;
    uint64_t carrier_id; /* 0 unless the channel is behind a follower. */
    size_t size;
};

/* Whether a response with that many bytes of messages may be prepared now. */
bool response_has_room(const struct channels *channels, uint64_t channel_id, size_t size);

struct promise response_promise(struct channels *channels, uint64_t channel_id, size_t size);
void response_promise_end(struct channels *channels, struct promise *promise);

/* The last check, for any response: false if its body would endanger other clients. */
bool response_fits(const struct channels *channels, struct channel *channel, size_t size);
/* The same for a frame on a connection between replicas, whose output buffer is `out`. */
bool response_fits_link(const struct buf *out, size_t size);

#endif
