/* The names of idempotent topics, and which broker group is a key's home (decision 0103). Pure; any
 * thread. */
#ifndef COMMON_REMOTING_SENDS_IDEMPOTENT_H
#define COMMON_REMOTING_SENDS_IDEMPOTENT_H

#include "common/base/slice.h"

/* A producer sets the first, and the broker stores it as the second. So a message that is retried,
 * replayed or passed on is no repeat of itself. */
#define PROPERTY_IDEMPOTENCY_KEY "RAFTMQ_IDEMPOTENCY_KEY"
#define PROPERTY_STORED_KEY "RAFTMQ_STORED_KEY"

/* Topic attributes: the homes, separated by semicolons, and the window in seconds. Without a window
 * the topic takes no keys. */
#define ATTRIBUTE_HOMES "idempotent.groups"
#define ATTRIBUTE_KEY_WINDOW "idempotent.window"
enum { KEY_WINDOW_MAX_S = 24 * 3600 };

/* In UPDATE_AND_CREATE_TOPIC: the sender has seen that no broker group names other homes. */
#define FIELD_HOMES_AGREED "raftmqHomesAgreed"
/* In a send's response: the broker group that has the message, if it is another one. */
#define FIELD_HOME "raftmqHome"

struct idempotence {
    struct slice homes; /* Empty: it has none. */
    uint32_t window_s;  /* 0: it takes no keys. */
};

/* From a topic's attributes as the JSON text that a broker keeps; borrows. Cheap. */
struct idempotence idempotence_of(struct slice attributes);

/* One or more names, none of them empty or repeated. */
bool homes_valid(struct slice homes);
bool homes_include(struct slice homes, struct slice group);

#endif
