/* Both ends of RAFTMQ_SEND_HOME, which takes an authorized send to the home of its idempotency key.
 * Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_SEND_HOME_H
#define BROKER_CORE_PRODUCE_SEND_HOME_H

#include "broker/core/channel/request.h"
#include "common/remoting/send_header.h"

/* Claims and recalls share the connections, which take 4,096 requests. */
enum { HOME_SENDS_MAX = 3072, HOME_SHARES = 256 };

/* Sends that await their home's response. Zeroed, there are none. */
struct home_sends {
    uint32_t count;
    uint16_t shares[HOME_SHARES]; /* By a hash of home and user. */
};

/* Whose send it is. */
struct send_origin {
    struct host host;
    struct slice user; /* Borrows. Empty: the channel's own, if any. */
};

/* For the leader. Copies the send and returns STATUS_PENDING; the client gets the home's response.
 * Errors, with a remark: STATUS_NOT_STORED  the home is unknown, or the send has
 * been passed on once already; STATUS_OVERLOADED; STATUS_REHEARSED. */
WARN_UNUSED enum status send_home(struct broker *broker, struct request *request,
                                  const struct send_header *header, struct slice home);

/* Of any send. */
struct send_origin send_origin_of(const struct request *request);

#endif
