/* Counts the listed contradictions by producer group, so that a long list hides no group.
 *
 * The records are paged rows, and only the disk bounds their number. A short list is counted on
 * demand. A long one is counted a page per tick whenever it has changed, so its counts lag.
 * Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_CONTRADICTION_CENSUS_H
#define BROKER_CORE_TXN_CONTRADICTION_CENSUS_H

#include "broker/machine/machine.h"

struct broker;

enum { TALLY_TOPICS_MAX = 8 };

struct contradiction_tally {
    struct map_node node; /* By `group`. */
    struct name group;
    uint64_t count;
    size_t topic_count;
    struct name topics[TALLY_TOPICS_MAX];
};

/* Each map has at most one tally more than a report shows. */
struct contradiction_tallies {
    struct map contradicted;
    struct map unproven; /* Presumed duplicates. */
};

/* A zeroed struct is valid. The members are private. */
struct contradiction_census {
    struct contradiction_tallies passes[2];
    unsigned growing; /* The pass that has the records below `from`. */
    bool complete;    /* The other pass has reached the end of the list. */
    uint64_t from;    /* A position; 0 between passes. */
    uint64_t listed;  /* The length of the list when the latest pass began. */
    bool wanted;      /* Another pass is due, even if the length is the same. */
    bool reading;     /* A page waits for the store. */
};

void contradiction_census_tick(struct broker *broker);
/* Frees the tallies. The struct stays valid. */
void contradiction_census_reset(struct contradiction_census *census);

/* Call it within store_attempt(). The tallies are valid until the loop goes on. *complete is false
 * while they cover only the beginning of the list. */
const struct contradiction_tallies *contradiction_census_take(struct broker *broker,
                                                              bool *complete);

#endif
