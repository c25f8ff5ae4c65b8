/* Helpers shared by the readers of Apache's system topics. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_WAITING_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_WAITING_H

#include "broker/features/mirror/engine/copy/copy.h"
#include "broker/machine/identity/identity_keys.h"

/* The most pending messages of one kind that are tracked. Each takes about 130 bytes. */
enum { WAITING_MAX = 4 * 1024 * 1024 };

/* Where the readers of Apache's system topics send their records for the local group. */
struct outlet {
    struct carrier carrier;
    const struct copier *copier;
    /* A static name of the thing that the source has too many of; NULL if no limit was hit. */
    const char *overflow;
    /* The number of pending messages that were skipped because their topic is deleted. */
    uint64_t without_topic;
};

/* Reads a numeric property. Returns false if it is absent, negative, too large or not a number. */
bool property_number(const struct message *message, const char *name, int64_t *out);
/* Returns the property's value; empty if it is absent. */
struct slice property_text(const struct message *message, const char *name);

/* The fields that a pending message shares with the copies that Apache makes of it. A message
 * object that is sent twice may share them too, so only a position identifies a message. The struct
 * has no padding, so it serves as a map key. */
struct waiting_id {
    struct message_digest digest;
    int64_t out_ms; /* The due time of a timer; 0 for other messages. */
    int64_t born_ms;
    int64_t queue_id;
};

/* The most messages with the same waiting_id that are searched for the original of a copy. */
enum { ALIKE_SEARCH_MAX = 4096 };

/* Returns the id of a message that is to be delivered to `topic` and `queue_id`. */
struct waiting_id waiting_id_of(struct message message, struct slice topic, int64_t queue_id,
                                int64_t out_ms);
/* Like waiting_id_of(), for a message in a system topic, whose properties name its destination. */
struct waiting_id waiting_id_in_transit(const struct message *message, int64_t out_ms);

/* Returns the queue that a pending message is bound for: the one that REAL_TOPIC and REAL_QID name,
 * or the topic's first if that queue was removed. If the source has deleted the topic, it counts
 * that in outlet->without_topic and returns NULL. */
struct copy_queue *destination_of(struct outlet *outlet, const struct message *message);

/* Appends the record to `out`, with the message readdressed to that topic and queue. */
void outlet_encode(struct outlet *outlet, struct mirror_record record, struct message message,
                   struct slice topic, int32_t queue_id, struct buf *out);
/* Like outlet_encode(), but queues the record for the local group. */
void outlet_carry(struct outlet *outlet, struct mirror_record record, struct message message,
                  struct slice topic, int32_t queue_id);

/* How far Apache's timer wheel had come at its last checkpoint (GET_TIMER_CHECK_POINT). The wheel
 * may be further by now. */
struct wheel {
    int64_t read_ms;
    int64_t queue_offset;
};

/* Whether the timer at that offset of the timer topic has surely fired. */
static inline bool wheel_has_fired(const struct wheel *wheel, int64_t offset, int64_t out_ms)
{
    return offset < wheel->queue_offset && out_ms < wheel->read_ms;
}

#endif
