/* Counts the check-backs that have no response yet, to tell which producer a response is from.
 *
 * A stock client sends its response to the IP address from which the check-back came. If routes
 * have host names, it opens a second connection for that, and never says there who it is.
 *
 * This state exists only in the leader's memory. Loop thread only. */
#ifndef BROKER_CORE_TXN_OPEN_CHECKS_H
#define BROKER_CORE_TXN_OPEN_CHECKS_H

#include "broker/machine/machine.h"

/* Stands for the channel id of a connection that has not said who it is. */
enum { ANONYMOUS_CHANNEL = 0 };

struct open_checks {
    struct map by_position;
    struct list unswept; /* In the order in which the sweep visits them. */
};

struct sent_check {
    uint64_t position; /* Of the half message. */
    uint64_t channel_id;
    bool is_trusted; /* This producer's rollback counts by itself. */
    /* How many check-backs of former leaders can still get a response. */
    uint32_t inherited;
};

struct check_author {
    /* The channel that was asked last; ANONYMOUS_CHANNEL if no check-back was open. */
    uint64_t channel_id;
    /* False if the response may be a late one from an earlier producer, unless both are trusted. */
    bool is_certain;
};

void open_checks_init(struct open_checks *checks);
/* Frees all entries. The struct stays valid. */
void open_checks_reset(struct open_checks *checks);
/* Examines up to `max` transactions, and forgets those that have their outcome. */
void open_checks_sweep(struct open_checks *checks, const struct machine *machine, size_t max);

/* Notes a check-back. It also sweeps, so that there are at most about twice as many entries as open
 * transactions. */
void open_checks_add(struct open_checks *checks, const struct machine *machine,
                     struct sent_check sent);

/* Call this before taking a rollback. `stage` is any number that changes when a rollback gets
 * another effect. The rollbacks of other stages then prove nothing about the author of this one. */
void open_checks_set_stage(struct open_checks *checks, uint64_t position, uint64_t stage);

/* Takes a response that arrived on `channel_id`, and says who is the author of an anonymous one. */
struct check_author open_checks_take(struct open_checks *checks, uint64_t position,
                                     uint64_t channel_id, enum decision decision);

#endif
