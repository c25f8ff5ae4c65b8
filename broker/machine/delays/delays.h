/* Reading the delayed messages that wait: those sent with a delay, and committed half messages that
 * have one.
 *
 * From feature level 3 on they are paged rows (paged.h). The broker therefore reads them within a
 * scope (store_access.h), whose status tells of a miss or an error. Loop thread only. */
#ifndef BROKER_MACHINE_DELAYS_DELAYS_H
#define BROKER_MACHINE_DELAYS_DELAYS_H

#include "broker/machine/machine.h"

/* Waiting, or half messages that will when committed; more are rejected. */
enum {
    DELAYED_MAX = 1000000, /* Below feature level 3. */
    DELAYED_PAGED_MAX = 1000000000,
};

struct machine_delayed {
    uint64_t position; /* Where its message was first stored. */
    uint64_t topic_id;
    int32_t queue_id;
    uint32_t size;
    uint32_t crc; /* As in struct index_entry. */
    uint64_t due_ms;
    uint64_t stored_ms; /* When its delay began. */
    bool recallable;    /* Not if it is a transaction's: what is committed is delivered. */
    bool parked;        /* Its body is in the store, and no longer holds the log. */
};

/* False if no message waits with this position, or after a miss. `out` may be NULL. */
bool machine_delayed_find(const struct machine *machine, uint64_t position,
                          struct machine_delayed *out);
/* Is the delay of a committed transaction running? Reads no paged row, so from feature level 3 on
 * it goes by the time. */
bool machine_commit_waits(const struct machine *machine, const struct transaction *committed);
/* The stored message of a parked one; borrowed, and errors, as paged_get(). */
WARN_UNUSED enum status machine_parked_message(const struct machine *machine, uint64_t position,
                                               struct slice *message);
/* Messages that were parked since the log began. */
uint64_t machine_parked_total(const struct machine *machine);
/* A parked message that has fired has a new position. A key search in this topic, with the first
 * position as a u64 key, finds it. No topic has this name. */
#define TOPIC_OF_PARKED "\001parked"

/* Up to max of a topic, by due time and then position, from due_ms on; how many. Needs
 * feature level 3 and leaves out what machine_delayed_resident() counts. */
uint32_t machine_delayed_list(const struct machine *machine, const struct topic *topic,
                              uint64_t due_ms, uint32_t max, struct machine_delayed *out);
/* In all of its queues; takes time in proportion to their number. */
uint64_t topic_delayed_count(const struct topic *topic);

/* --- For the scheduler -------------------------------------------------------------------- */

/* Messages that are not paged. At feature level 3 each entry pages the earliest of them. */
uint64_t machine_delayed_resident(const struct machine *machine);
/* Positions of those of them that are due at now_ms, soonest first, at most max; how many. */
uint32_t machine_delayed_due(const struct machine *machine, uint64_t now_ms, uint32_t max,
                             uint64_t *positions);
/* The operations that fire paged messages which are due at now_ms or have lost their topic; at most
 * max, with parked messages of about size_max bytes. Those of a topic come soonest first. After a
 * miss the result is short but valid. Borrows as paged_get(). */
uint32_t machine_delayed_fires(const struct machine *machine, uint64_t now_ms, uint32_t max,
                               size_t size_max, struct operation_fire_due *out);

#endif
