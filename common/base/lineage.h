/* Which life of a Raft group a replica, a report or a registration belongs to.
 *
 * A group gets its id once, at feature level 4. A recovery or a restore begins a new epoch. The
 * epoch is the high part of the term, so whatever compares terms, earlier releases and Apache's
 * nameserver included, orders epochs too. Epochs and births count the seconds since 2020. Pure. */
#ifndef COMMON_BASE_LINEAGE_H
#define COMMON_BASE_LINEAGE_H

#include <stdbool.h>
#include <stdint.h>

struct lineage {
    uint64_t id;     /* Lower for an earlier birth; at most INT64_MAX. 0: none yet. */
    uint64_t epoch;  /* 0: never recovered. */
    uint64_t change; /* Index of the entry with the membership; 1: the founders'; 0: not known. */
};

uint64_t lineage_new_id(uint64_t wall_ms, uint64_t random);
/* The later of its birth and its epoch. */
uint64_t lineage_since(struct lineage lineage);

/* False while either is 0. */
static inline bool lineage_ids_differ(uint64_t a, uint64_t b)
{
    return a != 0 && b != 0 && a != b;
}

/* These serve for the revisions of a topology too. */
uint64_t epoch_of(uint64_t term);
uint64_t epoch_first_term(uint64_t epoch);
/* The time at which it began, or later if clocks were wrong. */
uint64_t epoch_wall_ms(uint64_t epoch);
/* An epoch above `known`. The time orders recoveries that know nothing of each other. */
uint64_t epoch_after(uint64_t known, uint64_t wall_ms);
/* The same, and above every birth until now. The replica that an operator recovers may have
 * stopped before its group got an id, and must outrank that id although it has never seen it. */
uint64_t epoch_of_recovery(uint64_t known, uint64_t wall_ms);

#endif
