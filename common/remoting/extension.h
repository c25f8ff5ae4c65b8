/* What raftmq adds to RocketMQ's protocol: requests between our own programs. An unknown code to
 * any RocketMQ server, so it answers 3 and nothing breaks. docs/protocol.md tells the bodies. */
#ifndef COMMON_REMOTING_EXTENSION_H
#define COMMON_REMOTING_EXTENSION_H

/* Admin CLI to any replica; bodies are JSON. */
enum {
    /* The replica's view of its group. */
    REQUEST_RAFTMQ_STATUS = 7100,
    /* ext target: member id, 0 = best. Leader only. */
    REQUEST_RAFTMQ_TRANSFER = 7101,
    /* ext memberId, action add|promote|remove. Leader only; answered when it is proposed: look at
     * the status for when it is committed. */
    REQUEST_RAFTMQ_MEMBER = 7102,
    /* ext on true|false: this replica gives leadership away and wants none. */
    REQUEST_RAFTMQ_DRAIN = 7103,
    /* ext lastIndex: after the loss of a majority, this replica becomes the only member.
     * Or ext action acceptLoss: it stops waiting for nodes that may hold the end of its log. */
    REQUEST_RAFTMQ_RECOVER = 7104,
    /* ext state, producerGroup, max, after. */
    REQUEST_RAFTMQ_TXN_LIST = 7110,
    /* ext position, or transactionId with producerGroup. */
    REQUEST_RAFTMQ_TXN_SHOW = 7111,
    /* ext position, action commit|rollback|recheck|resend|dismiss; for a commit or resend, force.
     */
    REQUEST_RAFTMQ_TXN_SETTLE = 7112,
    /* As TXN_LIST, but what this replica knows, leader or not. */
    REQUEST_RAFTMQ_TXN_LIST_HERE = 7113,
    /* ext brokerName: claims no longer wait for that broker group. */
    REQUEST_RAFTMQ_TXN_FORGET = 7114,
    /* The node's clock, fsync latency, disk space and descriptors, as JSON. */
    REQUEST_RAFTMQ_DIAGNOSE = 7120,
    /* ext topic, or none for the whole broker group: what its removal would lose. Leader only. */
    REQUEST_RAFTMQ_REMAINS = 7125,
    /* To a nameserver; ext topic, brokerName: take that broker group out of the topic's route. */
    REQUEST_RAFTMQ_DELETE_ROUTE = 7126,
    /* Check the signature and, with ext action ("Pub", or "Pub,Sub" for either), that the user may
     * do that to ext topic and consumerGroup, or to the cluster if both are absent.
     * Response: ext user, which is empty without access control. */
    REQUEST_RAFTMQ_AUTHORIZE = 7130,
    /* Nameserver to broker, over the registration connection: is this request allowed?
     * ext rmqHost; body: the client's frame. */
    REQUEST_RAFTMQ_AUTHORIZE_CHANGE = 7131,
    /* Body: a user with all its policies, which replaces the stored one. */
    REQUEST_RAFTMQ_PUT_USER = 7132,
    /* ext topic, before (ms; absent: all), dryRun: deletes the topic's messages. Response: JSON
     * with messages, remaining and waiting. */
    REQUEST_RAFTMQ_PURGE_TOPIC = 7260,
    /* ext topic, or none for all: retention, messages and bytes of each, as JSON. */
    REQUEST_RAFTMQ_TOPIC_USAGE = 7261,
};

/* Between replicas of a group, on the leader's client port. */
enum {
    /* ext cluster, group, memberId: this connection forwards. */
    REQUEST_RAFTMQ_FORWARD_HELLO = 7150,
    /* Oneway, ext rmqChannel: that client is gone. */
    REQUEST_RAFTMQ_CHANNEL_CLOSED = 7151,
    /* Body: an entry of operations; answer: their results. */
    REQUEST_RAFTMQ_PROPOSE = 7152,
    /* 0: the group can spare the replica that asks for a while. */
    REQUEST_RAFTMQ_SPARE = 7153,
    /* From a gRPC gateway to any replica; ext rmqHost. From now on the connection is that client's,
     * and has no rights of a node. */
    REQUEST_RAFTMQ_GATEWAY_HELLO = 7154,
    /* Oneway, ext channel, on true|false: that client does not read; send it no more messages. */
    REQUEST_RAFTMQ_CHANNEL_STALLED = 7159,
};

/* Node-only: between broker groups, on the client port of any replica
 * (broker/host/links/peer_calls.h).
 */
enum {
    /* ext claimant, target, topic, since, partial; body: transaction identities.
     * Response: ext lostUntil; body: an enum claim_verdict of one byte for each identity. */
    REQUEST_RAFTMQ_TXN_CLAIM = 7160,
    /* ext target. Response: ext clock, commits and lostUntil of that group's log. */
    REQUEST_RAFTMQ_TXN_CLOCK = 7161,
    /* To a nameserver; ext brokerName. Response: ext foreign, true unless raftmq registered it. */
    REQUEST_RAFTMQ_BROKER_KIND = 7162,
};

/* The cluster record (docs/protocol.md). */
enum {
    /* To any replica: the topology as its node last stored it. STATUS_NOT_FOUND: it has none. */
    REQUEST_RAFTMQ_TOPOLOGY = 7170,
    /* To any replica, which asks the metadata group: the topology, progress and drift. */
    REQUEST_RAFTMQ_CLUSTER_STATUS = 7171,
    /* The same way; ext action and its arguments. Plans an operation and, unless ext dryRun is
     * true, starts it. */
    REQUEST_RAFTMQ_CLUSTER_CHANGE = 7172,
    /* To a broker group; ext kind (topic or group), name, to (broker groups, separated by
     * semicolons), delete. When they are back, the record gives them the item as this group has it,
     * or deletes it there. */
    REQUEST_RAFTMQ_CLUSTER_SPREAD = 7173,
    /* Node-only, to any replica of the metadata group, once a second. Ext nodeId, clientAddr and
     * raftAddr (of group 0), rack, problem (why a replica does not start), and recordId and
     * revision of the topology that the node has stored and carried out (0: none).
     * Response: a newer topology as the body; or ext upload, and the next report carries the
     * node's topology as its body. */
    REQUEST_RAFTMQ_NODE_REPORT = 7174,
    /* Node-only, from a group's leader to the metadata group (broker/core/cluster/sync_wire.h). */
    REQUEST_RAFTMQ_GROUP_SYNC = 7175,
    /* Node-only, to the metadata group; ext topic. Body of the response: the broker groups that
     * hold or held it, separated by semicolons. */
    REQUEST_RAFTMQ_TOPIC_HOLDERS = 7176,
    /* Node-only, between broker groups; ext holder. Body: topics that it holds, as above. */
    REQUEST_RAFTMQ_HOLDER_NOTICE = 7177,
};

/* Quotas (docs/protocol.md). Leader only. */
enum {
    /* ext scope, name (absent: the default), limits: "limit=value" or "limit", separated by commas,
     * or "*" to remove all. */
    REQUEST_RAFTMQ_SET_QUOTA = 7180,
    /* ext scope and name, or neither for all. Response: limits and their use, as JSON. */
    REQUEST_RAFTMQ_LIST_QUOTAS = 7181,
};

/* ext topic, maxNum, optional beginTimestamp. Response: the topic's waiting delayed messages by due
 * time, as JSON (docs/protocol.md). Leader only. */
enum { REQUEST_RAFTMQ_LIST_DELAYED = 7185 };
enum { LIST_DELAYED_MAX = 1000 };

/* For lists, descriptions and charts. Responses are JSON (docs/protocol.md). */
enum {
    /* ext table (topics, groups or lags), optional FIELD_PAGE. Leader only. */
    REQUEST_RAFTMQ_SUMMARY = 7280,
    /* ext consumerGroup. Leader only. */
    REQUEST_RAFTMQ_GROUP_DETAIL = 7281,
    /* ext topic. Leader only. */
    REQUEST_RAFTMQ_TOPIC_DETAIL = 7282,
    /* The last hour of this replica's traffic. */
    REQUEST_RAFTMQ_TIMELINE = 7283,
    /* Node-only; ext target, body as REVOKE's. Another group recalls a timer. */
    REQUEST_RAFTMQ_REVOKE = 7284,
    /* Node-only; ext number, recordId, after. The users and deletions that a group has missed. */
    REQUEST_RAFTMQ_NEWS = 7310,
    /* Node-only. The response's ext index is the entry that a follower needs before it serves. */
    REQUEST_RAFTMQ_CATCH_UP = 7311,
};

/* Of a send, pull or pop: a quota may delay it by at most so many milliseconds. */
#define FIELD_DELAY_MAX "rmqDelayMaxMs"

/* Lite topics (docs/protocol.md). The first three are the gateway's, for a client. */
enum {
    /* ext topic, consumerGroup, clientId, action, stamp, start and startValue; body: the names.
     * Response: ext stamp. */
    REQUEST_RAFTMQ_LITE_SYNC = 7190,
    /* As POP_MESSAGE, with clientId; with maxMsgNums 0, as NOTIFICATION. */
    REQUEST_RAFTMQ_LITE_POP = 7191,
    /* As CHANGE_MESSAGE_INVISIBLETIME, with liteTopic; without invisibleTime, as ACK_MESSAGE. */
    REQUEST_RAFTMQ_LITE_SETTLE = 7192,
    /* ext topic, consumerGroup, after, max: a page of lite topics, as JSON. */
    REQUEST_RAFTMQ_LITE_LIST = 7193,
    /* Oneway, to a client; ext liteTopic: another client owns it. */
    REQUEST_RAFTMQ_LITE_LOST = 7194,
};

/* ext topic, queueId, offset; body: stored messages of a restored topic, which continue the queue
 * there (docs/protocol.md). Leader only. */
enum { REQUEST_RAFTMQ_REFILL = 7250 };

/* Of GET_ALL_SUBSCRIPTIONGROUP_CONFIG: list only this consumer group, without creating it. */
#define FIELD_ONLY_GROUP "rmqOnlyGroup"

/* Of GET_ALL_CONSUMER_OFFSET: respond with one page. It is PAGE_FIRST, or what the last response
 * had in this field; the last page's has none. STATUS_STALE: begin again. */
#define FIELD_PAGE "raftmqPage"
#define PAGE_FIRST "*"

/* Of forwarded commands: the forwarder's number of the client's connection, and its ip:port. */
#define FIELD_FORWARD_CHANNEL "rmqChannel"
#define FIELD_FORWARD_HOST "rmqHost"
/* Whom the forwarder authenticated (broker/core/access/access.h). */
#define FIELD_FORWARD_USER "rmqUser"

/* On an error response: the number of the enum status (response_status.h). */
#define FIELD_STATUS "status"

/* On an answer with code 14: ip:port of the leader's client port, if known. */
#define FIELD_LEADER_HINT "leaderHint"
/* Optional in REGISTER_BROKER: the settings stableAddress and externalAddress. */
#define FIELD_STABLE_ADDRESS "raftmqStableAddr"
#define FIELD_EXTERNAL_ADDRESS "raftmqExternalAddr"
/* In the response to REGISTER_BROKER: the next one on this connection may list only changes. */
#define FIELD_TAKES_CHANGES "raftmqTakesChanges"
/* In such a REGISTER_BROKER: the counter of the DataVersion that it changes, and "true" if topics
 * were deleted since. */
#define FIELD_CHANGES_SINCE "raftmqSince"
#define FIELD_DELETED_TOPICS "raftmqDeleted"

/* In UPDATE_AND_CREATE_TOPIC, "true": both queue counts may be 0, which closes the topic here. */
#define FIELD_CLOSE_TOPIC "raftmqClose"
/* A topic attribute, in seconds. The broker group closes a topic that has it and no write queues
 * after that time, and deletes it when it is drained. Write queues remove the attribute. */
#define ATTRIBUTE_WITHDRAW "withdraw.grace"
enum { WITHDRAW_GRACE_MAX_S = 86400 };
/* In the response to GET_TOPIC_CONFIG: the read queues of the route, with those that drain. */
#define FIELD_ROUTED_QUEUES "raftmqRoutedQueues"

/* In UPDATE_BROKER_CONFIG: "group" or "cluster", whose values change; the response is then as for
 * "sources". In GET_BROKER_CONFIG: "node" for the node's own configuration, or "sources" for the
 * effective values as a JSON array of objects with key, value, source and changeable. */
#define FIELD_SETTINGS "raftmqSettings"

/* On the console's requests, which come from a node's address: the IP address of the browser. */
#define FIELD_ON_BEHALF "rmqOnBehalfOf"

/* On UPDATE_CONSUMER_OFFSET: the offset is a progress report and never lowers the stored one. */
#define FIELD_PROGRESS "rmqProgress"
/* In a rejection of REQUEST_RAFTMQ_STATUS: why the replica is not open. */
#define FIELD_FAULT "fault"
/* In REQUEST_GET_BROKER_CLUSTER_INFO: the addresses as registered, on either port. */
#define FIELD_DIRECT "raftmqDirect"

#endif
