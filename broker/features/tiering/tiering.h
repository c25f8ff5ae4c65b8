/* Tiering: messages that must outlast the log are sorted into packs, which the store or an archive
 * keeps. This is what the trunk wires in; README.md describes the parts. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_TIERING_H
#define BROKER_FEATURES_TIERING_TIERING_H

#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "broker/features/tiering/requests/readers/history_reader.h"
#include "broker/features/tiering/state/packs.h"

struct history_service;

/* --- Packing and retention ------------------------------------------------------------------- */

extern const struct service history_service;

/* Do packs go to an archive? Otherwise the store keeps them. */
bool history_archives(const struct broker *broker);
/* Whatever was logged at or before the result is kept_ms old, by clocks that have agreed on that
 * for a while. 0: nothing is. */
uint64_t history_cutoff_ms(const struct broker *broker, uint64_t kept_ms);

/* What retention wants, as positions of the log. */
struct history_demand {
    uint64_t all_below; /* Every retained message needs a pack; elsewhere only long-lived ones. */
    uint64_t due;       /* The log is to be trimmed up to here. */
    bool ahead;         /* Pack complete segments before they are due. */
    bool forced;        /* Disks are filling up: what has no pack soon is deleted. */
};

/* Starts packing what the demand needs, and returns the position of the first message that still
 * lacks its pack: UINT64_MAX if none does, and 0 after a failed read. Within an attempt. */
uint64_t history_survey(struct broker *broker, const struct history_demand *demand);
/* True once after a pack was recorded. */
bool history_take_progress(struct history_service *service);

struct history_report {
    uint64_t unpacked_bytes; /* Of complete segments, from the first message that lacks its pack. */
    uint64_t packs_written;  /* Since the start, as the others. */
    uint64_t packs_rewritten;
    uint64_t pack_failures;
    uint64_t objects_deleted;
    uint64_t discarded_messages; /* By age. */
};
struct history_report history_report(const struct broker *broker);

/* The size of the live packs that are still to be copied from another lineage. Scans all packs. */
uint64_t history_foreign_bytes(const struct machine *machine);

enum status process_purge_topic(struct broker *broker, struct request *request);
enum status process_topic_usage(struct broker *broker, struct request *request);

/* --- Reading --------------------------------------------------------------------------------- */

struct pack_cache *pack_cache_new(struct broker *broker);
/* No load is under way. */
void pack_cache_free(struct pack_cache *cache);
void pack_cache_tick(struct pack_cache *cache);

struct pack_cache_counters {
    uint64_t size;
    uint64_t loads;
    uint64_t loaded_bytes;
    uint64_t waits;
    uint64_t failures;
    uint64_t corrupt; /* Of the failures. */
};
struct pack_cache_counters pack_cache_counters(const struct pack_cache *cache);

/* For machine_events.pack_entries; the context is the broker. */
enum status block_fetch_entries(void *context, struct index_scope *scope,
                                const struct pack_run *run, struct slice *entries);

#endif
