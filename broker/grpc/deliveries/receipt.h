/* Receipt handles: a pop handle, a space and the message's log position; of a lite topic,
 * LITE_RECEIPT_PREFIX, its name and a space come first. They name the broker
 * group and refer only to its replicated state, so every node accepts them. Gateway thread. */
#ifndef BROKER_GRPC_DELIVERIES_RECEIPT_H
#define BROKER_GRPC_DELIVERIES_RECEIPT_H

#include "broker/grpc/links/catalog.h"
#include "common/base/arena.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/pop_handle.h"

#define LITE_RECEIPT_PREFIX "lite:"

enum { RECEIPT_INVISIBLE_MAX_MS = 12 * 3600 * 1000 };

/* A delivery. It borrows the names. */
struct receipt {
    struct target *target;
    struct slice group;
    struct slice topic;
    struct pop_handle handle; /* POP_KIND_RETRY: from the group's retry topic instead. */
    int64_t position;
    char lite_topic[LITE_NAME_MAX + 1]; /* Empty, or whose offset the handle has. */
};

struct slice receipt_format(const struct receipt *receipt, struct arena *arena);
/* Fills all but the names; false if the text is no handle of this cluster. */
bool receipt_parse(const struct catalog *catalog, struct slice text, struct receipt *receipt);

/* False, and it stays as it is, if that is no name of a lite topic. */
bool receipt_set_lite_topic(struct receipt *receipt, struct slice name);

/* Begin an ACK_MESSAGE or CHANGE_MESSAGE_INVISIBLETIME, or what stands for it with a lite topic.
 * It borrows from the arena. */
void receipt_draft(const struct receipt *receipt, int32_t code, struct arena *arena,
                   struct draft *draft);
/* A whole request that changes the invisible time and leaves the handle valid. */
void receipt_draft_renewal(const struct receipt *receipt, int64_t invisible_ms, struct arena *arena,
                           struct draft *draft);

/* These make the message visible again soon. Best effort, with the node's rights. */

/* Its consumer has left. The delivery counts as an attempt. */
void receipt_return(const struct receipt *receipt);
/* No consumer has seen it. From feature level 3 the delivery is no attempt. */
void receipt_release(const struct receipt *receipt);
/* The same for a message of the retry topic that belongs to another topic, `origin`. */
void receipt_set_aside(const struct receipt *receipt, struct slice origin);

#endif
