/* What a recall reads to find the copies of a timer; feature level 4 (decision 0086).
 *
 * These are paged rows, so the broker reads them within a scope (store_access.h), whose status
 * tells of a miss or an error. Loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_RECALLS_H
#define BROKER_MACHINE_QUEUES_RECALLS_H

#include "broker/machine/machine.h"

enum {
    /* A copy is due so much before the acknowledged attempt at most, */
    COPY_EARLY_MAX_MS = 10 * 60 * 1000,
    /* and is under way for so long. */
    COPY_LATE_MAX_MS = 24 * 3600 * 1000,
    /* Apache's timerPrecisionMs: closer due times count as equal. */
    TIMER_SLOT_MS = 1000,
};

static inline bool timers_share_slot(uint64_t a_ms, uint64_t b_ms)
{
    return (a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms) < TIMER_SLOT_MS;
}

/* A delayed message that was stored. It may have fired or been recalled since. */
struct timer_trace {
    uint64_t due_ms;
    uint64_t position;
    bool described; /* With the next four; not for a commit, or below feature level 4. */
    int64_t born_ms;
    uint64_t stored_ms; /* Once it has fired, its message has a later store time. */
    struct message_digest digest;
    uint32_t rule_id; /* That made the digest. */
};

/* False while entries are still indexing the timers of earlier feature levels. */
bool machine_timers_indexed(const struct machine *machine);
/* Advances *trace, by due time and position, to the next one that may have this key and is due by
 * until_ms. False at the end, or after a miss. */
bool machine_timer_next(const struct machine *machine, const struct topic *topic, struct slice key,
                        uint64_t until_ms, struct timer_trace *trace);
/* The REVOKE that removed a message which was due within hours of due_ms. Borrows as paged_get().
 */
bool machine_timer_revoked(const struct machine *machine, uint64_t position, uint64_t due_ms,
                           struct operation_revoke *out);
/* The born time of the last retry that a window took for the timer at this position, or born_ms if
 * that is later. */
int64_t machine_timer_last_born(const struct machine *machine, struct slice topic,
                                uint64_t position, int64_t born_ms);
/* STATUS_OK if a pending transaction may become a timer with this key and time, or
 * STATUS_NOT_FOUND. STATUS_OVERLOADED: there are too many to tell. Reads no row. */
enum status machine_timer_pending(const struct machine *machine, const struct topic *topic,
                                  struct slice key, uint64_t due_ms);

/* What became of the response for a timer. */
enum timer_answer {
    ANSWER_GIVEN, /* Promptly, on a connection that stayed open. */
    ANSWER_SLOW,
    ANSWER_FAILED,     /* It has no receipt, or none yet. */
    ANSWER_UNRECORDED, /* The timer is from before feature level 4, or from a mirror's source. */
};
enum timer_answer machine_timer_answer(const struct machine *machine,
                                       const struct timer_trace *trace);

/* Is a library known to make the keys that begin like this one? */
bool machine_key_process_known(const struct machine *machine, struct slice key);
/* Does its topic's window go by this key alone? Reads no row. */
bool machine_key_names_message(const struct machine *machine, const struct message *message,
                               struct slice key, bool process_known);

#endif
