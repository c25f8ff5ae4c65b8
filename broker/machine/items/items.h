/* Items: small named facts with a stamp and a sequence number, from feature level 3 on.
 *
 * They are the rows of the cluster record, and in a broker group they tell what changed when, so
 * that both can exchange only the changes. The later stamp wins, and a deleted item stays as a
 * tombstone. The first byte of a key is its kind. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_ITEMS_H
#define BROKER_MACHINE_ITEMS_ITEMS_H

#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/base/map.h"

enum item_kind {
    /* ITEMS_OWN. Apply maintains the first two, whose values are in the machine's tables. */
    ITEM_TOPIC = 't',
    ITEM_CONSUMER_GROUP = 'g',
    ITEM_GROUP_SETTING = 's',
    /* ITEMS_SHARED. The same holds for a user. */
    ITEM_USER = 'u',
    ITEM_SETTING = 'S',
    ITEM_QUOTA = 'Q',
    ITEM_INTENT = 'i', /* In the record: an item that one broker group is yet to take. */
    ITEM_READER =
        'R', /* A consumer group reads a topic (readers.h). From level 4 on, as the next. */
    ITEM_DELETION = 'D', /* One broker group is to delete what a name meant at the item's stamp. */
    /* ITEMS_PRIVATE */
    ITEM_LIFE = 'v',      /* Its stamp: the birth of a topic or consumer group. From level 4 on. */
    ITEM_TOPOLOGY = 'T',  /* In the record. */
    ITEM_MIRROR = 'm',    /* In the record: an item as one broker group has reported it. */
    ITEM_PUBLISHED = 'p', /* Its stamp: the last of ITEMS_OWN of which other groups can learn. */
    ITEM_HOLDER = 'h',    /* Another broker group has said that it holds a topic. */
    ITEM_TALLY = 'q',     /* What counts against a user's quota (broker/core/quota/tally.h). */
    ITEM_LINEAGE = 'n',   /* Its stamp: the id of the group's lineage. From feature level 4 on. */
    ITEM_FORK = 'F',      /* A watch after a fork (fork.h). From feature level 4 on. */
};

enum item_class {
    ITEMS_OWN,     /* A broker group decides them, and the record mirrors them. */
    ITEMS_SHARED,  /* The record spreads them. */
    ITEMS_PRIVATE, /* They stay in their log. */
    ITEM_CLASSES,
};

enum {
    ITEM_KEY_MAX = 520,
    ITEM_VALUE_MAX = LIMITS_PICK(1024, 64) * 1024,
    ITEMS_MAX = 1024 * 1024,
    ITEMS_SIZE_MAX = 256 * 1024 * 1024,            /* Bytes of keys and values. */
    ITEM_TOMBSTONES_MAX = LIMITS_PICK(32768, 256), /* In each class; the oldest goes first. */
    /* The stamp of what is older than level 3 or was created on first use: anything beats it. */
    STAMP_WEAK = 1,
    QUOTA_KEY_AT_NAME = 3, /* After the kind, the limit and the scope. */
};

/* The values of ITEM_DELETION. */
#define DELETION_WHOLE "w"
#define DELETION_KEEPS_OFFSETS "k"

struct machine;
struct topic;

/* Valid until the next apply. */
struct item {
    struct map_node node; /* node.key is its key. */
    uint64_t sequence;    /* Unique, and higher for a later change in this log. */
    uint64_t stamp;       /* The log time, in some group, of its last change. */
    bool present;         /* False: a tombstone. */
    struct slice value;   /* Empty for the kinds that apply maintains: use machine_item_value(). */
    uint64_t mark;        /* Free for the leader's use; not replicated, and 0 after a change. */
    /* private from here */
    struct list dirty;
    uint8_t bytes[];
};

struct item_key {
    size_t size;
    uint8_t bytes[ITEM_KEY_MAX];
};

/* The name is shorter than ITEM_KEY_MAX. */
struct item_key item_key(enum item_kind kind, struct slice name);
static inline struct slice item_key_slice(const struct item_key *key)
{
    return slice_of(key->bytes, key->size);
}
/* ITEM_CLASSES if the key is empty or of no known kind. */
enum item_class item_class_of(struct slice key);
bool item_needs_level_4(struct slice key);
/* `kind` is ITEM_TOPIC or ITEM_CONSUMER_GROUP, and the name has at most NAME_MAX_SIZE bytes. */
struct item_key life_key(enum item_kind kind, struct slice name);
/* The key of the topic or consumer group in that of an ITEM_DELETION; empty if it is malformed. */
struct slice deletion_subject(struct slice key);
/* False for system, retry and dead-letter topics, which have no item. */
bool topic_has_item(struct slice topic);

/* NULL if there is none, not even a tombstone. */
struct item *machine_item_find(const struct machine *machine, struct slice key);
/* 0 until the group has one (common/base/lineage.h). */
static inline uint64_t machine_lineage_id(const struct machine *machine)
{
    const struct item *item = machine_item_find(machine, slice_of(&(uint8_t){ITEM_LINEAGE}, 1));
    return item == NULL ? 0 : item->stamp;
}
/* The item of a class with the lowest sequence number above `after`; NULL if there is none. */
struct item *machine_item_next(const struct machine *machine, enum item_class class,
                               uint64_t after);
/* Append the value as an ITEM operation takes it; nothing for a tombstone. */
void machine_item_value(const struct machine *machine, const struct item *item, struct buf *out);
/* Append the value that leaves a topic without queues, and with this permission. */
void topic_item_value_closed(const struct topic *topic, int32_t perm, struct buf *out);

#endif
