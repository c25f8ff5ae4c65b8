/* What the metadata group's leader has lately heard from nodes and broker groups. It is soft state,
 * which begins empty in each term. Times are monotonic milliseconds. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_SIGHTINGS_H
#define BROKER_FEATURES_RECORD_REQUESTS_SIGHTINGS_H

#include "broker/features/record/requests/sync_wire.h"

enum {
    SILENCE_MS = 5000, /* A node or group that has not reported for so long counts as down. */
    PROBLEM_SIZE = 200,
};

struct node_sighting {
    uint64_t seen_ms;  /* 0: never. */
    uint64_t revision; /* Of the topology that it has carried out, */
    bool keeps;        /* except that it still has a former replica. */
    struct host client_host;
    struct host raft_host;
    char rack[RACK_SIZE];
    char problem[PROBLEM_SIZE];
};

/* Measures how long a step of an operation has been in effect. */
struct step_timer {
    uint64_t revision; /* Of the step. */
    uint64_t since_ms;
};

struct group_sighting {
    struct name name;
    int32_t number;
    uint64_t seen_ms; /* 0: never. */
    struct group_report report;

    /* The exchange of items with its present leader. */
    uint64_t session;  /* 0: there is none. */
    bool complete;     /* In this session it has reported all its items at least once. */
    bool writing;      /* The log has yet to apply its last report. */
    bool current;      /* It has taken every item that the record had at that report. */
    uint32_t pending;  /* Items that it has yet to take, as last counted. */
    bool seeding_done; /* Starting: the record holds every consumer group for it. */

    struct step_timer move_timer;
    struct step_timer retire_timer;
};

/* Zeroed, it is empty and valid. */
struct sightings {
    uint64_t began_ms;
    uint64_t now_ms;
    uint32_t level; /* The metadata group's feature level. */
    struct node_sighting nodes[NODE_ID_MAX + 1];
    size_t group_count;
    struct group_sighting *groups[TOPOLOGY_GROUPS_MAX];
    struct node_set up; /* As of the last sightings_advance(). */
};

void sightings_close(struct sightings *sightings);
/* Sets the time, and with it which nodes are up. */
void sightings_advance(struct sightings *sightings, uint64_t now_ms);
/* Has every node and group that is up had the time to report? */
bool sightings_settled(const struct sightings *sightings);

/* NULL if it has never reported. */
struct group_sighting *sightings_group(const struct sightings *sightings,
                                       const struct topology_group *group);
/* NULL unless it has reported lately. */
struct group_sighting *sightings_group_up(const struct sightings *sightings,
                                          const struct topology_group *group);
bool sighting_is_fresh(const struct sightings *sightings, const struct group_sighting *sighting);
/* Finds or adds one. When the table is full it reuses a silent one, or returns NULL. */
struct group_sighting *sightings_open_group(struct sightings *sightings, const struct name *name,
                                            int32_t number);

/* A group that was renamed or removed in the configuration: only the configuration placed it, and
 * it is silent although all its nodes are up. */
bool sightings_group_vanished(const struct sightings *sightings,
                              const struct topology_group *group);

/* How long the step has lasted, counted from the first call that names its revision. */
uint64_t step_timer_elapsed(struct step_timer *timer, uint64_t revision, uint64_t now_ms);

#endif
