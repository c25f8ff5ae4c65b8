/* The copy of a dead-letter message that `raftmq dlq replay` sends to its group's retry topic. Once
 * stored, it counts as resolved, so a consumer must be able to get it. Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_SEND_REPLAY_H
#define BROKER_CORE_PRODUCE_SEND_REPLAY_H

#include "broker/core/channel/request.h"
#include "common/remoting/send_header.h"

/* Of a send to a retry topic. False also for a copy that a consumer returns. */
bool send_is_replay(const struct send_header *header);

/* Errors, with a remark: STATUS_REFUSED  the group's consumers would not read it. */
WARN_UNUSED enum status send_replay_check(const struct broker *broker, struct request *request,
                                          const struct send_header *header);

#endif
