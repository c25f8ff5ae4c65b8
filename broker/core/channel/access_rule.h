/* The types of access control: the rights that a request needs, and the identity of its sender. */
#ifndef BROKER_CORE_CHANNEL_ACCESS_RULE_H
#define BROKER_CORE_CHANNEL_ACCESS_RULE_H

#include "common/base/name.h"

/* The rights that a policy can grant. If a request lists several, any one of them is enough. */
enum acl_action {
    ACL_PUB = 1,
    ACL_SUB = 2,
    ACL_CREATE = 4,
    ACL_UPDATE = 8,
    ACL_DELETE = 16,
    ACL_GET = 32,
    ACL_LIST = 64,
    ACL_ALL = 127,
    ACL_READ = ACL_SUB | ACL_GET,
};

/* Where a request names its resources (access/resources.c). */
enum resource_rule {
    ON_UNDECLARED, /* No rule was declared, so the request is denied to everyone. */
    ON_NODE,       /* Only for holders of the cluster key. */
    ON_CLUSTER,
    ON_CLUSTER_RAW, /* As ON_CLUSTER, but the request's body is not JSON. */
    ON_STORED,      /* The request's handler checks the topic of the stored message itself. */
    /* The following rules read the resources from header fields. */
    ON_TOPIC,       /* The resource is in the field `topic`. */
    ON_GROUP,       /* The resource is in the field `consumerGroup`. */
    ON_TOPIC_GROUP, /* The resources are in the fields `topic` and `consumerGroup`. */
    ON_GROUP_FIELD, /* The consumer group is in the field `group`. */
    ON_GROUP_NAME,  /* The consumer group is in the field `groupName`. */
    ON_SEND,
    ON_UNREGISTER,
    ON_CONSUME_STATS,
    ON_RESET,
    ON_CLONE,
    ON_QUESTION, /* For RAFTMQ_AUTHORIZE, which names the actions and resources to check. */
    /* The following rules read the resources from the JSON body. */
    ON_HEARTBEAT,
    ON_LOCKS,
    ON_CLIENT_CHECK,
    ON_ASSIGNMENT,
    ON_MODE,
    ON_BATCH_ACK,
    ON_TOPIC_LIST,
    ON_GROUP_CONFIG,
    ON_GROUP_LIST,
    ON_TOPIC_NAMES,
    ON_GROUP_NAMES,
};

static inline bool rule_reads_body(enum resource_rule rule)
{
    return rule >= ON_HEARTBEAT;
}

enum principal_kind {
    PRINCIPAL_ANONYMOUS,
    /* An unauthenticated client that has sent a request that needs no signature. */
    PRINCIPAL_GUEST,
    PRINCIPAL_EXEMPT, /* A whitelisted address, or a client of a node without access control. */
    PRINCIPAL_USER,
};

/* The sender of a request. Its rights are not stored here but looked up at each use, so a
 * revocation applies at once. */
struct principal {
    enum principal_kind kind;
    uint32_t address; /* The client's IPv4 address; 0 for an IPv6 client. */
    /* The address on whose behalf a proxy says it acts; otherwise equal to `address`. */
    uint32_t origin;
    /* A hash of the user's secret at authentication, to detect a later change. */
    uint64_t secret_tag;
    struct name user;
};

#endif
