/* Items are small versioned key-value pairs, each with a timestamp ("stamp") and a sequence number.
 * They exist from feature level 3 on.
 *
 * The cluster record consists of items, and each broker group keeps items that say what changed
 * when, so that the two can exchange only the changes. The later stamp wins, and a deleted item
 * stays as a tombstone. The first byte of a key is the item's kind. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_ITEMS_H
#define BROKER_MACHINE_ITEMS_ITEMS_H

#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/base/map.h"

enum item_kind {
    /* The kinds of class ITEMS_OWN. Apply maintains the items of topics and consumer groups itself,
     * and their values live in the machine's own tables. */
    ITEM_TOPIC = 't',
    ITEM_CONSUMER_GROUP = 'g',
    ITEM_GROUP_SETTING = 's',
    /* The kinds of class ITEMS_SHARED. Apply maintains a user's item itself, and its value lives in
     * the machine's table of users. */
    ITEM_USER = 'u',
    ITEM_SETTING = 'S',
    ITEM_QUOTA = 'Q',
    ITEM_INTENT = 'i', /* In the cluster record: a change that one broker group has yet to apply. */
    ITEM_READER =
        'R', /* Says that a consumer group reads a topic (readers.h). From feature level 4 on. */
    /* Tells one broker group to delete the topic or consumer group that had a name at the item's
     * stamp. From feature level 4 on. */
    ITEM_DELETION = 'D',
    /* A broker group's ordered and FIFO topics, as the body of a registration. The key has the
     * group's name, and the stamp is comparable with its topics' version. From feature level 9 on.
     */
    ITEM_ORDERED = 'o',
    /* The kinds of class ITEMS_PRIVATE. */
    /* The stamp is when a topic or consumer group was created. From feature level 4 on. */
    ITEM_LIFE = 'v',
    ITEM_TOPOLOGY = 'T', /* In the cluster record: the topology of the cluster. */
    ITEM_MIRROR = 'm',   /* In the cluster record: an item as one broker group has reported it. */
    /* The stamp is the sequence number up to which this group's ITEMS_OWN have reached the cluster
     * record, where other groups can learn of them. */
    ITEM_PUBLISHED = 'p',
    ITEM_HOLDER = 'h', /* Another broker group has said that it holds a topic. */
    /* The usage that counts against a user's quota (broker/core/quota/tally.h). */
    ITEM_TALLY = 'q',
    /* The stamp is the broker group's lineage id (common/base/cluster/lineage.h). From feature
     * level 4 on. */
    ITEM_LINEAGE = 'n',
    /* Marks queues whose offsets were given out again, as after a restore (fork.h). From feature
     * level 4 on. */
    ITEM_FORK = 'F',
};

enum item_class {
    ITEMS_OWN,     /* Items that a broker group decides, and that the cluster record mirrors. */
    ITEMS_SHARED,  /* Items that the cluster record spreads to the broker groups. */
    ITEMS_PRIVATE, /* Items that never leave the Raft group that wrote them. */
    ITEM_CLASSES,
};

enum {
    ITEM_KEY_MAX = 520,
    ITEM_VALUE_MAX = LIMITS_PICK(1024, 64) * 1024,
    ITEMS_MAX = 1024 * 1024,
    ITEMS_SIZE_MAX = 256 * 1024 * 1024, /* The limit on the total bytes of all keys and values. */
    /* The most tombstones in each class. Beyond that, the oldest is dropped. */
    ITEM_TOMBSTONES_MAX = LIMITS_PICK(32768, 256),
    /* The stamp of an item that predates feature level 3 or was created on first use. Any other
     * stamp wins over it. */
    STAMP_WEAK = 1,
    /* Where the name begins in a quota's key: after one byte each for the kind, the limit and the
     * scope. */
    QUOTA_KEY_AT_NAME = 3,
};

/* The values of an ITEM_DELETION, which say whether a consumer group's offsets are deleted too. */
#define DELETION_WHOLE "w"
#define DELETION_KEEPS_OFFSETS "k"

struct machine;
struct topic;

/* One item of the table. A pointer to it is valid until the next apply. */
struct item {
    struct map_node node; /* node.key is the item's key. */
    uint64_t sequence;    /* Unique in this log, and higher for each later change. */
    uint64_t stamp; /* The time of the last change, by the log time of the group that made it. */
    bool present;   /* False for a tombstone, which marks a deleted item. */
    /* Empty for topics, consumer groups and users: read those with machine_item_value(). */
    struct slice value;
    /* Scratch space for the leader. Not replicated, and reset to 0 when the item changes. */
    uint64_t mark;
    /* private from here */
    struct list dirty;
    struct list same_topic;
    struct list same_group;
    uint8_t bytes[];
};

struct item_key {
    size_t size;
    uint8_t bytes[ITEM_KEY_MAX];
};

/* `name` must be shorter than ITEM_KEY_MAX. */
struct item_key item_key(enum item_kind kind, struct slice name);
static inline struct slice item_key_slice(const struct item_key *key)
{
    return slice_of(key->bytes, key->size);
}
/* Returns ITEM_CLASSES if the key is empty or of an unknown kind. */
enum item_class item_class_of(struct slice key);
/* True for the kinds of item that a broker group without CAPABILITY_LIVES cannot read. */
bool item_needs_lives(struct slice key);
/* Returns the key of an ITEM_LIFE. `kind` must be ITEM_TOPIC or ITEM_CONSUMER_GROUP, and `name` has
 * at most NAME_MAX_SIZE bytes. */
struct item_key life_key(enum item_kind kind, struct slice name);
enum { RECORD_KEY_AT_NUMBER = 1, RECORD_KEY_AT_INNER = 3 };
/* Returns the key of an item about the broker group with this number, and its item `inner`. */
struct item_key record_key(enum item_kind kind, int32_t number, struct slice inner);
/* Extracts the key of the topic or consumer group from the key of an ITEM_DELETION. Returns an
 * empty slice if the key is malformed. */
struct slice deletion_subject(struct slice key);
/* False for system, retry and dead-letter topics, which have no item. */
bool topic_has_item(struct slice topic);

/* Returns the item or its tombstone, or NULL if the key has neither. */
struct item *machine_item_find(const struct machine *machine, struct slice key);
/* Returns the broker group's lineage id (common/base/cluster/lineage.h), or 0 if it has none yet.
 */
static inline uint64_t machine_lineage_id(const struct machine *machine)
{
    const struct item *item = machine_item_find(machine, slice_of(&(uint8_t){ITEM_LINEAGE}, 1));
    return item == NULL ? 0 : item->stamp;
}
/* Grows whenever an item is stored or dropped. It is not replicated. */
uint64_t machine_items_version(const struct machine *machine);
/* The item of a class with the lowest sequence number above `after`; NULL if there is none. */
struct item *machine_item_next(const struct machine *machine, enum item_class class,
                               uint64_t after);
/* Appends the item's value to `out`, in the form that an ITEM operation carries. Appends nothing
 * for a tombstone. */
void machine_item_value(const struct machine *machine, const struct item *item, struct buf *out);
/* Appends an item value that gives the topic no read or write queues, and the permission `perm`. */
void topic_item_value_closed(const struct topic *topic, int32_t perm, struct buf *out);

#endif
