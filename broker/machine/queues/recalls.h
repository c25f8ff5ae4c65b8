/* The queries with which a recall finds the copies of a timer message that a producer's retries
 * left; feature level 4 (decision 0086).
 *
 * The data is in paged rows, so the broker reads it within an index_scope (store_access.h), whose
 * status reports a cache miss or an error. Loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_RECALLS_H
#define BROKER_MACHINE_QUEUES_RECALLS_H

#include "broker/machine/machine.h"

enum {
    /* A copy of a timer from a failed send is due at most this much earlier than the acknowledged
     * timer. */
    COPY_EARLY_MAX_MS = 10 * 60 * 1000,
    /* A copy of a timer from a failed send is assumed to arrive within this time. */
    COPY_LATE_MAX_MS = 24 * 3600 * 1000,
    /* Due times that are closer than this count as equal, as with Apache's timerPrecisionMs. */
    TIMER_SLOT_MS = 1000,
};

static inline bool timers_share_slot(uint64_t a_ms, uint64_t b_ms)
{
    return (a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms) < TIMER_SLOT_MS;
}

/* The index entry of a delayed message, which may have fired or been recalled since it was
 * stored. */
struct timer_trace {
    uint64_t due_ms;
    uint64_t position;
    /* True if the remaining members are set. False for a committed transaction, and for a timer
     * stored below feature level 4. */
    bool described;
    int64_t born_ms;
    /* When the timer was stored. Once it has fired, its message has a later store time. */
    uint64_t stored_ms;
    struct message_digest digest;
    uint32_t rule_id; /* The id of the identity_rule under which `digest` was computed. */
};

/* False while timers from before feature level 4 are still being indexed, some with each applied
 * entry. */
bool machine_timers_indexed(const struct machine *machine);
/* Advances *trace, by due time and position, to the topic's next timer that may have this key and
 * is due by `until_ms`. Returns false at the end, or after a cache miss. */
bool machine_timer_next(const struct machine *machine, const struct topic *topic, struct slice key,
                        uint64_t until_ms, struct timer_trace *trace);
/* Finds the REVOKE that removed the timer at `position`. `due_ms` must be within some hours of the
 * timer's due time. Borrows as paged_get(). */
bool machine_timer_revoked(const struct machine *machine, uint64_t position, uint64_t due_ms,
                           struct operation_revoke *out);
/* Returns the born time of the last send that was deduplicated as a retry of the timer at
 * `position`, or `born_ms` if that is later. */
int64_t machine_timer_last_born(const struct machine *machine, struct slice topic,
                                uint64_t position, int64_t born_ms);
/* Returns STATUS_OK if a pending transaction may become a timer with this key and due time, and
 * STATUS_NOT_FOUND if none can. STATUS_OVERLOADED: there are too many to scan. Reads no paged
 * rows. */
enum status machine_timer_pending(const struct machine *machine, const struct topic *topic,
                                  struct slice key, uint64_t due_ms);

/* What became of the broker's response to the send of a timer. */
enum timer_answer {
    ANSWER_GIVEN, /* The response went out promptly, on a connection that stayed open. */
    ANSWER_SLOW,
    ANSWER_FAILED,     /* No RECEIPTS operation has confirmed the response, at least not yet. */
    ANSWER_UNRECORDED, /* The timer is from before feature level 4, or from a mirror's source. */
};
enum timer_answer machine_timer_answer(const struct machine *machine,
                                       const struct timer_trace *trace);

/* True if a client library is known to make the UNIQ_KEYs that have this key's process prefix. */
bool machine_key_process_known(const struct machine *machine, struct slice key);
/* True if the topic deduplicates this message by its key alone, without comparing its content.
 * Reads no paged rows. */
bool machine_key_names_message(const struct machine *machine, const struct message *message,
                               struct slice key, bool process_known);

#endif
