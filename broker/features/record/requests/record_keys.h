/* Keys and lookups for the record's items that concern a single broker group. Such a key is the
 * item kind, the group's number in two big-endian bytes, and the key that the item has in that
 * group. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_RECORD_KEYS_H
#define BROKER_FEATURES_RECORD_REQUESTS_RECORD_KEYS_H

#include "broker/machine/items/items.h"
#include "common/remoting/cluster/topology.h"

/* An ITEM_INTENT's value is this byte followed by the item's value, so that an intent to delete is
 * not itself a tombstone. */
enum { INTENT_TAG = 1 };

/* Splits a record key into the group's number and the inner key, which borrows from `key`. Returns
 * false if the key is not of this kind. */
bool record_key_parse(struct slice key, enum item_kind kind, int32_t *number, struct slice *inner);

/* Returns the record's copy of an item as group `number` reported it, which may be a tombstone.
 * NULL if the group has never reported the item. */
struct item *record_mirror(const struct machine *machine, int32_t number, struct slice inner);
/* Whether the group has reported this topic or consumer group, and no deletion of it is pending. */
bool record_group_keeps(const struct machine *machine, int32_t number, struct slice inner);
/* Returns the value that the item will have in the group once any pending change is applied. Empty
 * unless record_group_keeps(). Borrows from the state machine. */
struct slice record_group_value(const struct machine *machine, int32_t number, struct slice inner);
/* Returns the inner key of a marker that the record stores once a group has reported all its
 * items. */
struct slice record_known_key(void);
bool record_knows_group(const struct machine *machine, int32_t number);

#endif
