/* The resident part of the paged rows (paged.h). Private to broker/machine/paged.
 *
 * A map has all resident nodes. A skip list orders the rows among them, and the ends of ranges that
 * are resident as a whole. Deleted rows leave the list, so a walk does not step over them.
 *
 * Checkpoints are numbered by generation. A changed node stays until its checkpoint is written and
 * every read of the store that began earlier has ended; so what is loaded never undoes a change. */
#ifndef BROKER_MACHINE_PAGED_PAGED_TABLE_H
#define BROKER_MACHINE_PAGED_PAGED_TABLE_H

#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"

enum { PAGED_LEVELS_MAX = 12, PAGED_FAMILY_COUNT = sizeof PAGED_FAMILIES - 1 };

enum node_content {
    NODE_UNKNOWN, /* It only ends a range. */
    NODE_ABSENT,
    NODE_PRESENT,
};

enum node_state {
    NODE_CLEAN,    /* In `clean`, unless it is pinned. */
    NODE_DIRTY,    /* In `dirty`. */
    NODE_SETTLING, /* In `settling`. */
};

struct paged_node {
    struct map_node by_key; /* The key follows `links`, and room for a value the key. */
    struct list age;
    uint64_t generation; /* Of the checkpoint that has its last change. */
    uint8_t *value;
    uint32_t value_size;
    uint32_t pins;   /* Fetches that need it. */
    uint8_t content; /* enum node_content */
    uint8_t state;   /* enum node_state */
    uint8_t levels;
    uint8_t room; /* A larger value is allocated. */
    bool linked;
    bool gap_empty; /* No row lies between it and the next linked node. */
    bool unstored;  /* The store has no such row once the begun checkpoints are written. */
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
    struct paged_node *head; /* Below every key. */
    struct list clean;       /* Least recently used first. */
    /* By family: the store takes keys that rise much faster than others. */
    struct list dirty[PAGED_FAMILY_COUNT];
    struct list settling; /* By generation, as are the ranges. */
    struct list ranges;
    struct list fetches;
    uint64_t generation; /* Of the next checkpoint. */
    uint64_t written;    /* Of the last one that the store has. */
    size_t size;
    size_t clean_size;
    size_t clean_size_max;
    uint64_t unforeseen;
    bool applying;
};

/* PAGED_FAMILY_COUNT if the key is of no paged family. */
static inline size_t paged_family_of(struct slice key)
{
    size_t family = 0;
    while (family < PAGED_FAMILY_COUNT && key.data[0] != (uint8_t)PAGED_FAMILIES[family]) {
        family++;
    }
    return family;
}

static inline bool paged_range_has(const struct paged_range *range, struct slice key)
{
    return slice_compare(key_slice(&range->from), key) <= 0 &&
           slice_compare(key, key_slice(&range->to)) < 0;
}

/* --- paged_table.c ------------------------------------------------------------------------ */

size_t paged_node_size(const struct paged_node *node);
/* NULL if it is not resident. */
struct paged_node *paged_node_find(const struct paged *paged, struct slice key);
/* The same; a new one is clean, unknown and not linked. */
struct paged_node *paged_node_get(struct paged *paged, struct slice key);
/* The same, for a row whose value will have this size. */
struct paged_node *paged_node_get_sized(struct paged *paged, struct slice key, size_t size);
/* The last linked node whose key is not above `key`; perhaps the head. */
struct paged_node *paged_node_floor(const struct paged *paged, struct slice key);
/* Harmless if it is linked. */
void paged_node_link(struct paged *paged, struct paged_node *node);
/* Unlinks it if it is no row and ends no range. */
void paged_node_tidy(struct paged_node *node);
/* Makes it a row with a copy of *value, or absent if that is NULL. */
void paged_node_set(struct paged *paged, struct paged_node *node, const struct slice *value);
void paged_node_move(struct paged *paged, struct paged_node *node, enum node_state state);
void paged_node_touch(struct paged *paged, struct paged_node *node);
void paged_node_pin(struct paged *paged, struct paged_node *node);
void paged_node_unpin(struct paged *paged, struct paged_node *node);
/* Evicts clean nodes down to the bound, unless an entry is being applied. */
void paged_trim(struct paged *paged);
/* Changes up to this generation may be evicted from now on. */
void paged_settle(struct paged *paged, uint64_t generation);

/* --- paged_fetch.c ------------------------------------------------------------------------ */

/* A read needs the row `from` (`to` is empty), or up to `ahead` rows of [from, to).
 * STATUS_OK: they are resident now. Errors as paged_get(). */
WARN_UNUSED enum status paged_miss(const struct machine *machine, struct slice from,
                                   struct slice to, uint32_t ahead);
/* Settles what the store has and no fetch can undo. */
void paged_fetches_settle(struct paged *paged);

#endif
