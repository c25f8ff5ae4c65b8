/* Tiering. The log holds all topics in one order, so one topic with a long retention would keep
 * every other topic's messages too. The leader therefore copies long-lived messages into packs,
 * which are sorted by queue and kept in the store or an archive, and then trims the log. A queue's
 * packed messages are its history.
 *
 * This header is the trunk's interface; README.md describes the parts. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_TIERING_H
#define BROKER_FEATURES_TIERING_TIERING_H

#include "broker/core/backlogs/spare_rule.h"
#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "broker/features/tiering/requests/readers/history_reader.h"
#include "broker/features/tiering/state/packs.h"

struct history_service;

/* --- Packing and retention ------------------------------------------------------------------- */

extern const struct service history_service;

/* Do packs go to an archive? Otherwise the store keeps them. */
bool history_archives(const struct broker *broker);
/* Returns the log time up to which messages are at least kept_ms old, by clocks that have been
 * steady for a while. Returns 0 if nothing may expire. */
uint64_t history_cutoff_ms(const struct broker *broker, uint64_t kept_ms);

/* What retention needs packed before it can trim the log, in log positions. */
struct history_demand {
    /* Below this position, every retained message needs a pack; above it, only long-lived ones
     * do. */
    uint64_t all_below;
    uint64_t due; /* Retention wants to trim the log up to this position. */
    bool ahead;   /* Pack complete segments even before retention wants to trim them. */
    bool forced;  /* Disks are filling up, so retention needs the packs soon. */
};

/* Schedules the next pack that `demand` needs, and returns the position of the first message that
 * still lacks a pack: UINT64_MAX if none does, and 0 after a failed read. Call it within
 * store_attempt(). */
uint64_t history_survey(struct broker *broker, const struct history_demand *demand);

struct spare_demand {
    uint64_t due;        /* Retention wants to trim the log up to this position, */
    enum loss_rule rule; /* by this rule. */
    struct copy_limits copies;
};

struct spare_limit {
    uint64_t position; /* A trim up to here loses nothing that is spared. */
    /* Messages just below it get no pack, and later ones can get theirs only after that trim. */
    bool awaits_trim;
    bool stays; /* The next segment has more to copy than the limits allow, so the log keeps it. */
};

/* As history_survey(), and after it, for the unfinished messages that retention spares. */
struct spare_limit history_survey_spared(struct broker *broker, const struct spare_demand *demand);
/* Estimates the bytes that copies of spared messages take in the log. Scans all packs. */
uint64_t history_spared_log_size(const struct broker *broker);
/* Whether this leader's uploads have done nothing but fail for a while: those of its current pack,
 * or those of the backup if no pack can be tried. The last failure must be recent.
 * Call it only with an archive, and after history_survey(). */
bool history_archive_is_down(const struct broker *broker);
/* Returns whether a pack of messages from the log was recorded since the last call. */
bool history_take_progress(struct history_service *service);

struct history_report {
    /* The bytes of complete segments from the first message that still needs a pack. */
    uint64_t unpacked_bytes;
    /* The packs written from the log. This counter and those below count from the replica's
     * start. */
    uint64_t packs_written;
    uint64_t packs_rewritten;
    uint64_t pack_failures;
    uint64_t objects_deleted;
    /* The messages discarded because they were past their retention. */
    uint64_t discarded_messages;
};
struct history_report history_report(const struct broker *broker);

/* Returns the size of the live packs that lie in an earlier backup, and have yet to be copied to
 * the current one. Scans all packs. */
uint64_t history_foreign_bytes(const struct machine *machine);

enum status process_purge_topic(struct broker *broker, struct request *request);
enum status process_topic_usage(struct broker *broker, struct request *request);

/* --- Reading --------------------------------------------------------------------------------- */

struct pack_cache *pack_cache_new(struct broker *broker);
/* No load may be under way. */
void pack_cache_free(struct pack_cache *cache);
void pack_cache_tick(struct pack_cache *cache);

struct pack_cache_counters {
    uint64_t size;
    uint64_t loads;
    uint64_t loaded_bytes;
    uint64_t waits;
    uint64_t failures;
    uint64_t corrupt; /* How many of the failed loads found a corrupt or missing pack. */
};
struct pack_cache_counters pack_cache_counters(const struct pack_cache *cache);

/* Returns the index entries of a run of packed messages, or STATUS_BUSY if they must be loaded
 * first. It implements machine_events.pack_entries; `context` is the broker. */
enum status block_fetch_entries(void *context, struct index_scope *scope,
                                const struct pack_run *run, struct slice *entries);

#endif
