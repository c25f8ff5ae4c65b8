/* What scripted histories share: a client with numbered messages, waits and power switches.
 * Nodes are named by id. Functions with a client run in its process, and the others outside any. */
#ifndef TESTS_SIM_CLUSTER_SIM_STORY_H
#define TESTS_SIM_CLUSTER_SIM_STORY_H

#include "client/include/raftmq.h"
#include "common/remoting/cluster/topology.h"

#define STORY_TOPIC "orders"

enum { STORY_CLIENT_ADDRESS = 0x0A000501, STORY_PADDING_MAX = 2048 };

struct raftmq_client *story_client_new(void);
/* NULL without a response. */
struct raftmq_response *story_invoke(struct raftmq_client *client, unsigned id, size_t group,
                                     int32_t code, const struct raftmq_property *fields,
                                     size_t count);
/* The same with a body. */
struct raftmq_response *story_call(struct raftmq_client *client, unsigned id, size_t group,
                                   int32_t code, const struct raftmq_property *fields, size_t count,
                                   struct slice body);
/* True if it is acknowledged. It creates the topic if need be. */
bool story_send(struct raftmq_client *client, unsigned id, size_t group, uint64_t number);
/* The same with a body that is `padding` bytes longer. */
bool story_send_padded(struct raftmq_client *client, unsigned id, size_t group, uint64_t number,
                       size_t padding);
/* Takes nextBeginOffset from a response, if there is one. */
void story_follow_offset(const struct raftmq_response *response, int64_t *offset);
/* Reads all that the group retains, through these nodes. */
void story_read(struct raftmq_client *client, const struct node_set *nodes, size_t group,
                void (*found)(uint64_t number));

unsigned story_any_of(const struct node_set *nodes);
void story_pass(uint64_t us);
/* Ends the program if it takes too long. */
void story_await(bool (*holds)(void), const char *what);
void story_power(unsigned id, bool on);

enum story_fault {
    STORY_TRANSFER,
    STORY_STOP,
    STORY_KILL,
    STORY_FREEZE,
    STORY_ISOLATE,
    STORY_FAULTS
};
/* Begins or ends a fault of the node with this index. A freeze ends by itself, at `until_us`. */
void story_impose(size_t node, enum story_fault fault, bool on, uint64_t until_us);

#endif
