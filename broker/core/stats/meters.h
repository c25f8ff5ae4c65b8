/* The metrics of one replica that are labelled with topics or consumer groups. Each event counts on
 * one replica only, so sums over nodes are meaningful. Not replicated. Loop thread only. */
#ifndef BROKER_CORE_STATS_METERS_H
#define BROKER_CORE_STATS_METERS_H

#include "broker/core/stats/series.h"
#include "broker/core/stats/timeline.h"
#include "broker/machine/machine.h"

struct broker;

enum meter {
    METER_IN,            /* Stored messages and bytes, by topic and enum metered_type. */
    METER_OUT,           /* Deliveries and their outcomes, by consumer group and topic. */
    METER_DEAD_LETTERED, /* Messages moved to a dead-letter topic, by consumer group. */
    /* Requests that quotas delayed or rejected. A row's group holds the quota's scope, and its
     * topic holds the quota's name. */
    METER_QUOTA,
    /* The following meters are gauges, which the leader computes anew in each scan. */
    METER_LAG,          /* Unconsumed messages, by consumer group and topic. */
    METER_DEAD_LETTERS, /* Unresolved dead-letter messages, by consumer group. */
    METER_CONSUMERS,    /* Connected consumers, by consumer group. */
    METER_TOPIC_BYTES,  /* Bytes in use, by topic and enum metered_place. */
    /* Work at risk and lost, by its group. A row's topic holds the kind of work. */
    METER_UNFINISHED,
    METER_OWED, /* Backlogs, by consumer group and topic. */
    METER_COUNT,
};

enum metered_type { METERED_NORMAL, METERED_TRANSACTION, METERED_DELAY, METERED_TYPES };
enum metered_place { METERED_LOG, METERED_STORE, METERED_ARCHIVE, METERED_PLACES };
enum { METERED_MESSAGES, METERED_BYTES, METERED_PAIR };
/* The further values in a METER_OUT row, and those in a METER_LAG row. */
enum metered_outcome { METERED_FINISHED = METERED_PAIR, METERED_FAILED };
enum { METERED_LAG, METERED_WAITING, METERED_IN_FLIGHT };
/* The indexes of the values in a METER_QUOTA row. */
enum { METERED_DELAYED, METERED_DELAY_MS, METERED_REJECTED };
/* And those in a METER_UNFINISHED row. */
enum { METERED_DEADLINE_MS, METERED_LOST };
/* Those in a METER_OWED row. The times are in seconds. */
enum { METERED_OWED_AGE, METERED_FULL_TIME, METERED_STOPS };

struct meters {
    struct series tables[METER_COUNT];
    enum { SCAN_IDLE, SCAN_OFFSETS, SCAN_TOPICS } phase;
    struct buf cursor;
    uint64_t scans;
    struct timeline timeline;
};

/* Each meter keeps at most series_max named rows, and adds up the rest in one further row. */
void meters_init(struct meters *meters, size_t series_max);
void meters_close(struct meters *meters);

/* Counts the messages that an operation stored. Call it when an operation that this replica
 * proposed has been applied. */
void meters_count_stored(struct meters *meters, const struct operation *operation,
                         const struct operation_result *result);

void meters_count_delivered(struct meters *meters, struct slice group, struct slice topic,
                            uint64_t messages, uint64_t bytes);

void meters_count_outcome(struct meters *meters, struct slice group, struct slice topic,
                          enum metered_outcome outcome, uint64_t messages);

/* Do a bounded step of computing the gauges. True: they are complete until the next call. */
bool meters_scan(struct meters *meters, const struct broker *broker);

#endif
