/* What the readers of Apache's system topics share. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_WAITING_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_WAITING_H

#include "broker/features/mirror/engine/copy/copy.h"
#include "broker/machine/identity/identity_keys.h"

/* Entries of one table, of about 130 bytes each. */
enum { WAITING_MAX = 4 * 1024 * 1024 };

/* Where their records go. */
struct outlet {
    struct carrier carrier;
    const struct copier *copier;
    const char *overflow;   /* Static: what the source has too many of; NULL: nothing. */
    uint64_t without_topic; /* Waiting messages that were left, because their topic is deleted. */
};

/* False if the property is absent, negative, too large or no number. */
bool property_number(const struct message *message, const char *name, int64_t *out);
/* Empty if it is absent. */
struct slice property_text(const struct message *message, const char *name);

/* What a waiting message has in common with the copies that Apache makes of it. A message object
 * that is sent again may share it too, so only a position identifies a message. It has no padding,
 * so it serves as a map key. */
struct waiting_id {
    struct message_digest digest;
    int64_t out_ms; /* Of a timer; else 0. */
    int64_t born_ms;
    int64_t queue_id;
};

/* So many messages with one waiting_id are searched for the one that a copy continues. */
enum { ALIKE_SEARCH_MAX = 4096 };

/* `topic` and `queue_id` are where the message is bound. */
struct waiting_id waiting_id_of(struct message message, struct slice topic, int64_t queue_id,
                                int64_t out_ms);
/* The same for a message of a system topic. */
struct waiting_id waiting_id_in_transit(const struct message *message, int64_t out_ms);

/* Where to carry a message that waits: the queue that REAL_TOPIC and REAL_QID name, or the topic's
 * first if that was removed. NULL, which is counted, if the source has deleted the topic. */
struct copy_queue *destination_of(struct outlet *outlet, const struct message *message);

/* Appends the record, with the message bound for that topic and queue. */
void outlet_encode(struct outlet *outlet, struct mirror_record record, struct message message,
                   struct slice topic, int32_t queue_id, struct buf *out);
/* The same, to the carrier. */
void outlet_carry(struct outlet *outlet, struct mirror_record record, struct message message,
                  struct slice topic, int32_t queue_id);

/* How far the timer wheel has come (GET_TIMER_CHECK_POINT). It may be further. */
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
