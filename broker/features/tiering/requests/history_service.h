/* The leader's work on history (broker/features/tiering/state/history.h): it packs the messages
 * that must outlast the log, discards those that are due, and rewrites and deletes packs. All of it
 * is soft state; a new leader starts from what the log records. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_HISTORY_SERVICE_H
#define BROKER_FEATURES_TIERING_REQUESTS_HISTORY_SERVICE_H

#include "broker/core/channel/request.h"
#include "broker/features/tiering/state/history.h"

struct broker;
struct history_service;

struct history_service *history_service_new(struct broker *broker);
/* After the proposer has closed. */
void history_service_free(struct history_service *service);
void history_tick(struct broker *broker);
void history_turn(struct broker *broker);

/* Do packs go to an archive? Otherwise the store keeps them. */
bool history_archives(const struct broker *broker);
/* For how long a topic keeps its messages, in ms; 0: without limit. */
uint64_t topic_retention_ms(const struct broker *broker, const struct topic *topic);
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

typedef void purged_cb(struct broker *broker, void *context, enum status status);
/* Discards a topic's visible messages from before a log time. Copies the name.
 * Calls done once, maybe before it returns. */
void history_purge(struct broker *broker, struct slice topic, uint64_t before_ms, purged_cb *done,
                   void *context);

enum status process_purge_topic(struct broker *broker, struct request *request);
enum status process_topic_usage(struct broker *broker, struct request *request);

#endif
