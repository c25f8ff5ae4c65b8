/* The cache of paged rows (paged.h). Private to broker/machine/paged.
 *
 * A map holds all cached nodes. A skip list orders those that are rows, together with the ends of
 * key ranges that are cached completely. Deleted rows leave the skip list, so a walk does not step
 * over them.
 *
 * Each checkpoint has a number, its generation. A changed node stays in memory until its checkpoint
 * is written and every earlier read of the store has ended, so a load never undoes a change. */
#ifndef BROKER_MACHINE_PAGED_PAGED_TABLE_H
#define BROKER_MACHINE_PAGED_PAGED_TABLE_H

#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"

enum { PAGED_LEVELS_MAX = 12 };

enum node_content {
    /* The node only marks the end of a cached range; the store may have a row with its key. */
    NODE_UNKNOWN,
    NODE_ABSENT,
    NODE_PRESENT,
};

enum node_state {
    /* The store has the same content. In paged.clean, unless a fetch has pinned the node. */
    NODE_CLEAN,
    NODE_DIRTY, /* Changed since the last checkpoint began. In paged.dirty. */
    /* In a checkpoint, but a read of the store may still return the old row. In paged.settling. */
    NODE_SETTLING,
};

struct paged_node {
    /* In paged.nodes. The key's bytes follow `links`, and are followed by space for a small
     * value. */
    struct map_node by_key;
    struct list age;
    uint64_t generation; /* The number of the checkpoint that holds the node's last change. */
    uint8_t *value;
    uint32_t value_size;
    uint32_t pins;   /* How many fetches keep the node from being evicted. */
    uint8_t content; /* Holds an enum node_content. */
    uint8_t state;   /* Holds an enum node_state. */
    uint8_t levels;
    /* The bytes of space for a value after the key. A larger value is allocated separately. */
    uint8_t room;
    bool linked;
    bool gap_empty; /* No row exists between this node and the next one in the skip list. */
    /* The store will not have this row once the checkpoints in progress are written, so a deletion
     * need not be written. */
    bool unstored;
    struct {
        struct paged_node *next;
        struct paged_node *previous;
    } links[];
};

/* A deleted range whose rows a read of the store may still return. */
struct paged_range {
    struct list link;
    uint64_t generation;
    struct key from;
    struct key to;
};

struct paged {
    struct map nodes;
    struct paged_node *head; /* The head of the skip list, which sorts below every key. */
    struct list clean;       /* The nodes that may be evicted, least recently used first. */
    struct list dirty;
    /* The nodes in state NODE_SETTLING, oldest checkpoint first. `ranges` has the same order. */
    struct list settling;
    struct list ranges;
    struct list fetches;
    uint64_t generation; /* The number of the next checkpoint. */
    uint64_t written;    /* The number of the last checkpoint that the store has. */
    size_t size;
    size_t clean_size;
    size_t clean_size_max;
    uint64_t unforeseen;
    bool applying;
};

static inline bool paged_range_has(const struct paged_range *range, struct slice key)
{
    return slice_compare(key_slice(&range->from), key) <= 0 &&
           slice_compare(key, key_slice(&range->to)) < 0;
}

/* --- paged_table.c ------------------------------------------------------------------------ */

size_t paged_node_size(const struct paged_node *node);
/* Returns NULL if the key has no node in memory. */
struct paged_node *paged_node_find(const struct paged *paged, struct slice key);
/* Finds the key's node, or creates one that is NODE_CLEAN, NODE_UNKNOWN and not in the skip
 * list. */
struct paged_node *paged_node_get(struct paged *paged, struct slice key);
/* Like paged_node_get(), but a new node reserves space for a value of `size` bytes. */
struct paged_node *paged_node_get_sized(struct paged *paged, struct slice key, size_t size);
/* Returns the last node in the skip list whose key is not above `key`, which may be the head. */
struct paged_node *paged_node_floor(const struct paged *paged, struct slice key);
/* Inserts the node into the skip list, unless it is already there. */
void paged_node_link(struct paged *paged, struct paged_node *node);
/* Removes the node from the skip list if it is neither a row nor the end of a cached range. */
void paged_node_tidy(struct paged_node *node);
/* Gives the node a copy of *value, or marks its row as absent if `value` is NULL. */
void paged_node_set(struct paged *paged, struct paged_node *node, const struct slice *value);
void paged_node_move(struct paged *paged, struct paged_node *node, enum node_state state);
void paged_node_touch(struct paged *paged, struct paged_node *node);
void paged_node_pin(struct paged *paged, struct paged_node *node);
void paged_node_unpin(struct paged *paged, struct paged_node *node);
/* Evicts clean nodes until the cache is within its limit. Does nothing while an entry is being
 * applied. */
void paged_trim(struct paged *paged);
/* Makes the changes of all checkpoints up to `generation` eligible for eviction. */
void paged_settle(struct paged *paged, uint64_t generation);

/* --- paged_fetch.c ------------------------------------------------------------------------ */

/* Handles a cache miss for the row `from` (if `to` is empty), or for up to `ahead` rows of [from,
 * to). Returns STATUS_OK if they are in memory now. Errors as paged_get(). */
[[nodiscard]] enum status paged_miss(const struct machine *machine, struct slice from,
                                     struct slice to, uint32_t ahead);
/* Makes changes eligible for eviction once the store has them and no running fetch can return an
 * older version. */
void paged_fetches_settle(struct paged *paged);

#endif
