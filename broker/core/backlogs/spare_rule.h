/* The rule for unfinished work: which backlogs retention spares, and how long each will last.
 * Sizes are in bytes and times in milliseconds. Pure; any thread. */
#ifndef BROKER_CORE_BACKLOGS_SPARE_RULE_H
#define BROKER_CORE_BACKLOGS_SPARE_RULE_H

#include "broker/machine/operations/operation_loss.h"
#include "common/base/limits.h"

/* However full the disk is, a broker group spares this much: deleting it would help no send. */
enum { SPARE_BUDGET_MIN = SEGMENT_SIZE / 8 };

struct spare_disk {
    uint64_t total; /* 0: not measured. */
    uint64_t available;
    uint64_t reserve; /* With less available, sends are rejected. */
    uint64_t groups;  /* The broker groups that share it; at least 1. */
    bool exhausted;   /* It rejects sends although early deletion has trimmed all that it can. */
};

/* Returns one broker group's space for spared work. */
uint64_t spare_budget(const struct spare_disk *disk, uint32_t percent);
/* Returns the most that may be copied of one topic out of one segment; UINT64_MAX: anything. Near
 * the reserve, a trim must free much more than it writes. */
uint64_t spare_copy_max(const struct spare_disk *disk);

struct spare_account {
    uint64_t budget;
    uint64_t used;
};

/* Takes a whole backlog or none of it. Offer the smallest first; `added` leaves out what it shares
 * with those that were taken. */
bool spare_admit(struct spare_account *account, uint64_t size, uint64_t added);

/* Something that fills up as a backlog ages. */
struct spare_gauge {
    uint64_t used;
    uint64_t limit; /* UINT64_MAX: none. */
};

struct spare_facts {
    uint64_t age_ms;       /* Of the backlog's oldest message. */
    uint64_t retention_ms; /* UINT64_MAX: none. */
    bool own_retention;    /* That retention is the topic's own. */
    uint64_t spare_ms;     /* The age up to which it is spared; 0: it is not. */
    /* The log from the oldest message on, against logSizeMax and against the disk. */
    struct spare_gauge size;
    struct spare_gauge disk;
    struct spare_gauge space; /* This backlog and the smaller ones, against the budget. */
};

struct spare_life {
    uint64_t ms; /* The age from which the oldest message can be deleted; UINT64_MAX: never. */
    enum loss_rule rule;
};

/* Assumes that each gauge goes on filling at its mean rate so far. */
struct spare_life spare_life(const struct spare_facts *facts);

#endif
