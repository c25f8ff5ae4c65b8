/* Recalls a timer with all the copies that a producer's retries left (decision 0086).
 *
 * Each broker group that may hold the topic first bans late copies through its log, and then
 * removes those that wait. Success needs all groups. Every step may be repeated, so the client's
 * next request finishes what an error has left. Feature level 4; leader only; loop thread only. */
#ifndef BROKER_CORE_PRODUCE_RECALLER_H
#define BROKER_CORE_PRODUCE_RECALLER_H

#include "broker/core/channel/request.h"
#include "broker/machine/operation.h"

struct recaller;

/* STATUS_OK: no copy fires. STATUS_NOT_FOUND: no such timer waits or was revoked here.
 * STATUS_RECALL_REFUSED: a copy has fired or stays. Otherwise it may be repeated. `remark` is
 * borrowed, and may be empty. */
typedef void recaller_cb(struct broker *broker, void *context, enum status status,
                         const char *remark);

struct recaller *recaller_new(void);
/* After the broker's reads, proposals and requests have ended. Fails the remaining recalls. */
void recaller_free(struct broker *broker);
void recaller_turn(struct broker *broker);
void recaller_tick(struct broker *broker);

/* `timer` has topic, key and due time, and either a position or by_key; it is copied. Calls done
 * once, maybe before it returns. */
void recaller_start(struct broker *broker, const struct operation_revoke *timer, recaller_cb *done,
                    void *context);

/* The same for a timer that was recalled below feature level 4. Its content is gone, so this
 * removes nothing, and is refused if a group has what may be a copy. */
void recaller_probe(struct broker *broker, const struct operation_revoke *timer, recaller_cb *done,
                    void *context);

/* RAFTMQ_REVOKE, node-only: another group's recall. */
enum status process_revoke(struct broker *broker, struct request *request);

#endif
