/* What the readers of Apache's system topics share. Engine thread. */
#ifndef BROKER_MIRROR_PENDING_WAITING_H
#define BROKER_MIRROR_PENDING_WAITING_H

#include "broker/machine/identity_keys.h"
#include "broker/mirror/copy/copy.h"

/* Entries of one table, of about 130 bytes each. */
enum { WAITING_MAX = 4 * 1024 * 1024 };

/* Where their records go. */
struct outlet {
    struct carrier carrier;
    const struct copier *copier;
    const char *overflow; /* Static: what the source has too many of; NULL: nothing. */
};

/* False if the property is absent, negative, too large or no number. */
bool property_number(const struct message *message, const char *name, int64_t *out);
/* Empty if it is absent. */
struct slice property_text(const struct message *message, const char *name);

/* What a waiting message has in common with the copies that Apache makes of it. It has no padding,
 * so it serves as a map key. */
struct waiting_id {
    struct message_digest digest;
    int64_t out_ms;  /* Of a timer; else 0. */
    int64_t born_ms; /* 0 for a half message with a key, whose retries are one transaction. */
};

/* `topic` is where the message is bound. */
struct waiting_id waiting_id_of(struct message message, struct slice topic, int64_t out_ms);

/* The queue that REAL_TOPIC and REAL_QID name; NULL if the source has deleted it. */
struct copy_queue *destination_of(const struct outlet *outlet, const struct message *message);

/* Adds the record, with the message bound for that topic and queue. */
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
