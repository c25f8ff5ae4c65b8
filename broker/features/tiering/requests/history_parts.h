/* What the files of this folder share. Private to it. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_HISTORY_PARTS_H
#define BROKER_FEATURES_TIERING_REQUESTS_HISTORY_PARTS_H

#include "broker/core/broker.h"
#include "broker/features/tiering/requests/history_service.h"
#include "broker/features/tiering/tiering.h"

enum { REWRITE_SOURCES_MAX = 8 };

/* A pack to write: of the log's messages, or of what is alive in other packs. */
struct pack_order {
    uint64_t class_ms;
    uint64_t from; /* Positions. The order is void if `until` is 0 and it has no source. */
    uint64_t until;
    uint32_t source_count;
    uint64_t sources[REWRITE_SOURCES_MAX];
};

enum work_state {
    WORK_IDLE,
    WORK_READY,   /* Its next step is due at the end of the loop iteration. */
    WORK_WAITING, /* For a read, a thread or the log. */
};

struct expirer {
    enum work_state state;
    uint64_t round_ms; /* Monotonic, as all times of this struct and the next two. */
    struct buf topics; /* Ids that are left of this round. */
    uint32_t proposed;
};

struct run_sweeper {
    enum work_state state;
    uint64_t began_ms;
    uint64_t next_ms;
    uint64_t discards; /* Of the totals, when the last complete round began. */
    uint64_t term;     /* The same. */
    uint64_t topic_id; /* The cursor. */
    int32_t queue_id;
    int64_t end;
    struct buf dead;
};

struct pack_janitor {
    struct archive_job job;
    struct broker *broker;
    bool working; /* The job is under way, and owns `batch` and `batch_lineage`. */
    uint64_t looked_ms;
    uint64_t list_ms; /* When to look for orphans. */
    uint64_t list_period_ms;
    uint64_t term;
    uint32_t forgetting;
    uint64_t lineage;
    struct buf doomed; /* Ids of objects of that lineage. */
    uint64_t batch_lineage;
    struct buf batch;
    uint64_t rewrite_after; /* Packs up to this id are passed over: their rewrite has failed, */
    uint64_t rewrite_ms;    /* until this time. */
};

struct history_service {
    struct history_demand demand;
    uint64_t unpacked;
    struct pack_order order;
    struct pack_job *job;    /* NULL: none. */
    uint64_t rest_ms;        /* No pack begins before. */
    uint64_t paced_until_ms; /* A job that starts before this continues the pace of the last one, */
    uint64_t paced_position; /* which ended at this position of the log. */
    bool progress;
    bool many_keys; /* The last pack had too many, or would have with a full load of messages. */
    int64_t clock_lead_ms; /* Of the time that has passed over the monotonic clock, */
    uint64_t steady_ms;    /* and since when it has not jumped. 0: it is not known. */
    struct expirer expirer;
    struct run_sweeper sweeper;
    struct pack_janitor janitor;
    struct history_report report;
};

static inline uint64_t history_now_ms(const struct broker *broker)
{
    return clock_monotonic_ms(broker->ports->clock);
}

/* --- history_service.c -------------------------------------------------------------------- */

/* May this replica propose operations on history? */
bool history_leads(const struct broker *broker);
/* The lineage that new packs get, 0 for the store. False: the archive is not ready for them. */
bool history_place(const struct broker *broker, uint64_t *lineage);
/* As in reserve_time.h: RESERVE_DEFAULT if the topic follows fileReservedTime. */
uint64_t topic_own_retention_ms(const struct broker *broker, const struct topic *topic);
/* Must a message of the topic at this position have a pack before its segment goes? */
bool history_keeps(const struct broker *broker, const struct topic *topic, uint64_t position);
void history_wake(struct broker *broker, enum work_state *state);
WARN_UNUSED enum status history_propose(struct broker *broker, enum operation_type type,
                                        const struct operation_history *operation,
                                        const struct waiter *waiter);

/* --- packer.c, expirer.c, pack_janitor.c -------------------------------------------------- */

/* Copies the order. No job is under way. */
void packer_start(struct broker *broker, const struct pack_order *order, uint64_t lineage);
void packer_tick(struct broker *broker);
void packer_turn(struct broker *broker);
/* Accepts NULL. */
void pack_job_free(struct pack_job *job);
/* The size at which a pack for this place is closed. */
static inline uint32_t pack_target(uint64_t lineage)
{
    return lineage == 0 ? PACK_SIZE_TARGET / 4 : PACK_SIZE_TARGET;
}

void expirer_tick(struct broker *broker);
void expirer_turn(struct broker *broker);

void janitor_tick(struct broker *broker);
/* False if no pack is worth a rewrite now. */
bool janitor_choose(struct broker *broker, uint64_t lineage, struct pack_order *order);
void janitor_on_rewritten(struct broker *broker, const struct pack_order *order, bool done);

#endif
