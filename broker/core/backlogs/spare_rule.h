/* The rules for unfinished work: when copying it pays, how long it will last, and when it fills the
 * disk. Sizes are in bytes and times in milliseconds. Pure; any thread. */
#ifndef BROKER_CORE_BACKLOGS_SPARE_RULE_H
#define BROKER_CORE_BACKLOGS_SPARE_RULE_H

#include "broker/machine/operations/operation_loss.h"
#include "common/base/limits.h"

struct spare_disk {
    uint64_t total; /* 0: not measured. */
    uint64_t available;
    uint64_t reserve; /* With less available, sends are rejected. */
    uint64_t groups;  /* The broker groups that share it; at least 1. */
};

/* The most that one broker group may copy out of its log. A copy passes through the log and then
 * enters the store, so it takes twice its size until the next trims. */
struct copy_limits {
    uint64_t sparse; /* Out of one segment, whose trim then frees at least as much. */
    /* Otherwise the copy pays only through the trim of later segments. So many bytes from the
     * log's front must then be at most half spared, and the disk has room for that half. */
    uint64_t stretch;
};

struct copy_limits spare_copy_limits(const struct spare_disk *disk, uint64_t log_size);

/* Something that fills up as a backlog ages. */
struct spare_gauge {
    uint64_t used;
    uint64_t limit; /* UINT64_MAX: none. */
};

/* The backlog's age when the gauge is full, at its mean rate so far; UINT64_MAX: never. */
uint64_t spare_gauge_full_ms(struct spare_gauge gauge, uint64_t age_ms);

struct spare_facts {
    uint64_t age_ms;       /* Of the backlog's oldest message. */
    uint64_t retention_ms; /* UINT64_MAX: none. */
    bool own_retention;    /* That retention is the topic's own. */
    uint64_t spare_ms;     /* The age up to which it is spared; 0: it is not. */
    /* The log from the oldest message on, against logSizeMax and against the disk. */
    struct spare_gauge size;
    struct spare_gauge disk;
};

struct spare_life {
    uint64_t ms; /* The age from which the oldest message can be deleted; UINT64_MAX: never. */
    enum loss_rule rule;
};

struct spare_life spare_life(const struct spare_facts *facts);

#endif
