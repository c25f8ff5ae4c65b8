/* Inside the library: what ack.c does besides the functions of raftmq.h. Blocks, so it is not for
 * the loop thread. */
#ifndef CLIENT_POP_ACK_H
#define CLIENT_POP_ACK_H

#include "client/client.h"

/* Leaves a replayed message, popped with `topic`, to a consumer of its own topic. Best effort. A
 * broker below feature level 3 hides it for invisible_ms and counts an attempt. */
void popped_set_aside(struct raftmq_client *client, const char *group, const char *topic,
                      const struct raftmq_received *message, uint64_t invisible_ms);

#endif
