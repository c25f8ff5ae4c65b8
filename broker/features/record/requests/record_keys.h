/* The record's items about single broker groups. Their key is the kind, the group's number in two
 * big-endian bytes, and the key that the item has in that group. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_RECORD_KEYS_H
#define BROKER_FEATURES_RECORD_REQUESTS_RECORD_KEYS_H

#include "broker/machine/items/items.h"
#include "common/remoting/cluster/topology.h"

/* An intent's value is this byte and then the item's, so that a deletion is no tombstone. */
enum { INTENT_TAG = 1 };

struct item_key record_key(enum item_kind kind, int32_t number, struct slice inner);
/* False unless the key is of this kind. `inner` borrows from it. */
bool record_key_parse(struct slice key, enum item_kind kind, int32_t *number, struct slice *inner);

/* What a group has reported, maybe a tombstone; NULL if it never has. */
struct item *record_mirror(const struct machine *machine, int32_t number, struct slice inner);
/* Has the group reported this topic or consumer group, and is no deletion of it pending? */
bool record_group_keeps(const struct machine *machine, int32_t number, struct slice inner);
/* Its value there once the pending change is made; empty unless record_group_keeps(). Borrows. */
struct slice record_group_value(const struct machine *machine, int32_t number, struct slice inner);
/* The mirror of this key exists once a group has reported all its items. */
struct slice record_known_key(void);
bool record_knows_group(const struct machine *machine, int32_t number);

#endif
