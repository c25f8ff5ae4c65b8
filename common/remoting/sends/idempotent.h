/* The property, attribute and field names of idempotent topics (decision 0103). Each idempotency
 * key has one home: the broker group that deduplicates it. Pure; any thread. */
#ifndef COMMON_REMOTING_SENDS_IDEMPOTENT_H
#define COMMON_REMOTING_SENDS_IDEMPOTENT_H

#include "common/base/slice.h"

/* A producer sets PROPERTY_IDEMPOTENCY_KEY, and the broker stores it as PROPERTY_STORED_KEY. A
 * stored message that is retried, replayed or forwarded therefore does not count as a duplicate of
 * itself. */
#define PROPERTY_IDEMPOTENCY_KEY "RAFTMQ_IDEMPOTENCY_KEY"
#define PROPERTY_STORED_KEY "RAFTMQ_STORED_KEY"

/* Topic attributes: the broker groups that are homes of keys, separated by semicolons, and the
 * deduplication window in seconds. Without a window the topic takes no keys. */
#define ATTRIBUTE_HOMES "idempotent.groups"
#define ATTRIBUTE_KEY_WINDOW "idempotent.window"
enum { KEY_WINDOW_MAX_S = 24 * 3600 };

/* In UPDATE_AND_CREATE_TOPIC: the sender has checked that no broker group has a different
 * ATTRIBUTE_HOMES for the topic. */
#define FIELD_HOMES_AGREED "raftmqHomesAgreed"
/* In a send's response: the broker group that stored the message, if not the one that responds. */
#define FIELD_HOME "raftmqHome"

struct idempotence {
    struct slice homes; /* The value of ATTRIBUTE_HOMES; empty if the topic has none. */
    uint32_t window_s;  /* The deduplication window; 0: the topic takes no idempotency keys. */
};

/* Reads the settings from a topic's attributes, given as the JSON that a broker stores. The result
 * borrows from them. Cheap. */
struct idempotence idempotence_of(struct slice attributes);

/* A valid list of homes has one or more broker group names, none of them empty or repeated. */
bool homes_valid(struct slice homes);
bool homes_include(struct slice homes, struct slice group);

#endif
