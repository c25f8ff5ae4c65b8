/* Sightings are the latest reports that the controller has received from nodes and broker groups.
 * They are kept only in memory, and start empty in each term. Times are monotonic milliseconds.
 * Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_SIGHTINGS_H
#define BROKER_FEATURES_RECORD_REQUESTS_SIGHTINGS_H

#include "broker/features/record/requests/sync_wire.h"

enum {
    SILENCE_MS = 5000, /* A node or group that has not reported for this long counts as down. */
    PROBLEM_SIZE = 200,
};

struct node_sighting {
    uint64_t seen_ms;  /* When the node last reported; 0 if it never has. */
    uint64_t revision; /* The latest topology revision that the node has carried out. */
    /* The node still has the data of a replica that this revision tells it to delete. */
    bool keeps;
    struct host client_host;
    struct host raft_host;
    char rack[RACK_SIZE];
    char problem[PROBLEM_SIZE];
};

/* Measures how long a step of an operation has been in effect. */
struct step_timer {
    uint64_t revision; /* The topology revision at which the timed step began. */
    uint64_t since_ms;
};

struct group_sighting {
    struct name name;
    int32_t number;
    uint64_t seen_ms; /* When the group's leader last reported; 0 if it never has. */
    struct group_report report;

    /* The id of the session in which items are exchanged with the group's current leader; 0 if
     * there is none. */
    uint64_t session;
    bool complete; /* The group has reported all its items at least once in this session. */
    /* The items of the group's last report are not yet applied in the metadata group's log. */
    bool writing;
    bool current; /* At its last report, the group had applied every item that the record had. */
    /* How many of the record's changes the group has yet to apply, as last counted. */
    uint32_t pending;
    /* For a starting group: the record has queued all of the cluster's consumer groups for it. */
    bool seeding_done;

    struct step_timer move_timer;
    struct step_timer retire_timer;
};

/* The latest reports of all nodes and groups. A zeroed struct is valid and empty. */
struct sightings {
    uint64_t began_ms;
    uint64_t now_ms;
    uint32_t level; /* The metadata group's feature level. */
    struct node_sighting nodes[NODE_ID_MAX + 1];
    size_t group_count;
    struct group_sighting *groups[TOPOLOGY_GROUPS_MAX];
    /* The nodes that have reported lately, as of the last sightings_advance(). */
    struct node_set up;
};

void sightings_close(struct sightings *sightings);
/* Sets the current time, and recomputes which nodes count as up. */
void sightings_advance(struct sightings *sightings, uint64_t now_ms);
/* Whether the controller has listened long enough for every running node and group to have
 * reported. */
bool sightings_settled(const struct sightings *sightings);

/* Returns the group's latest report and sync state; NULL if the group has never reported. */
struct group_sighting *sightings_group(const struct sightings *sightings,
                                       const struct topology_group *group);
/* Like sightings_group(), but NULL unless the group has reported within SILENCE_MS. */
struct group_sighting *sightings_group_up(const struct sightings *sightings,
                                          const struct topology_group *group);
bool sighting_is_fresh(const struct sightings *sightings, const struct group_sighting *sighting);
/* Finds or adds the entry for a group. If the table is full, it reuses the entry of a silent group,
 * or returns NULL if there is none. */
struct group_sighting *sightings_open_group(struct sightings *sightings, const struct name *name,
                                            int32_t number);

/* Whether a group seems to have been renamed or removed in the configuration: no operation has
 * placed its replicas, and it is silent although all its nodes are up. */
bool sightings_group_vanished(const struct sightings *sightings,
                              const struct topology_group *group);

/* Returns how long an operation's step has lasted, counted from the first call with that step's
 * revision. */
uint64_t step_timer_elapsed(struct step_timer *timer, uint64_t revision, uint64_t now_ms);

#endif
