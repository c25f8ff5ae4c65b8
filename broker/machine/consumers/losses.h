/* The record of unfinished work (unfinished.h) that retention has deleted, from feature level 7 on.
 *
 * Apply writes it in the operation that deletes, so no failover separates the two. A record
 * outlives its topic and its group, and only LOSS_DISMISS removes it. Times are the log's, in
 * milliseconds. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_LOSSES_H
#define BROKER_MACHINE_CONSUMERS_LOSSES_H

#include "broker/machine/consumers/unfinished.h"

/* The most records of each kind of work, so that forgotten consumer groups cannot hide a lost
 * transaction. Further losses are added to a record whose group and topic are empty. */
enum { LOSSES_PER_KIND_MAX = LIMITS_PICK(1024, 32) };

/* What one owner has lost by one rule since the last dismissal. Valid until the next apply. */
struct loss {
    struct map_node node;
    struct work_owner owner;
    struct eviction eviction; /* Its times enclose those of all lost messages. */
    uint64_t count;
    uint64_t began_ms;   /* Of the first deletion. A restore must go back before it. */
    uint64_t deleted_ms; /* When the record last grew. */
    uint64_t index;      /* The log index at which it did. */
    uint8_t key[];       /* private */
};

/* The records, as struct loss.node, in no particular order. */
const struct map *machine_losses(const struct machine *machine);
/* Returns NULL if there is no such record. */
const struct loss *machine_loss_find(const struct machine *machine, const struct work_owner *owner,
                                     enum loss_rule rule);
/* All that the broker group has ever lost of this kind, dismissed or not. A message counts once for
 * each consumer group that lost it. */
uint64_t machine_lost_total(const struct machine *machine, enum work_kind kind);

bool loss_is_dismissed_by(const struct loss *loss, const struct operation_loss_dismiss *dismiss);

/* Returns "age", "size", "disk", "topic", "spare-time" or "spare-space". */
const char *loss_rule_name(enum loss_rule rule);

#endif
