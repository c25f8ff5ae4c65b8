/* Turns an operator's command into a change of the topology. Pure: a dry run plans on a copy and
 * discards it. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLANNER_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLANNER_H

#include "broker/features/record/requests/sightings.h"

enum {
    REPLICAS_USUAL = 3,
    GRACE_USUAL_MS = 35000, /* Clients refresh a route every 30 seconds. */
    PLAN_NOTES_MAX = 16,
    PLAN_NOTE_SIZE = 400,
};

enum change_action {
    CHANGE_JOIN,
    CHANGE_DECOMMISSION,
    CHANGE_ADD_GROUP,
    CHANGE_RETIRE_GROUP,
    CHANGE_MOVE,
    CHANGE_REBALANCE,
    CHANGE_PIN,
    CHANGE_UNPIN,
    CHANGE_CANCEL,
};

struct change {
    enum change_action action;
    struct slice group;
    unsigned node; /* To join (0: any free id), to decommission, to pin to, or a move's source. */
    unsigned to;
    struct node_set nodes; /* Of a new group; empty: the planner chooses. */
    unsigned replicas;     /* 0: the usual number, or for a rebalance the intended one. */
    uint32_t operation;
    struct topology_node joiner;
    uint32_t grace_ms;
    bool force;      /* Retire a group although messages would be lost. */
    uint64_t now_ms; /* Log time. */
    /* To retire a group: topics that it holds, and those that no other active group has. */
    uint64_t topics;
    uint64_t sole_topics;
    struct name sole_topic;
    uint64_t kept_topics; /* Those with a retention of their own. */
    struct name kept_topic;
    struct name idempotent_topic; /* One whose keys have their home there; or empty. */
    bool names_topic;             /* To add a group: a topic has its name. */
};

enum note_kind {
    NOTE_STEP,    /* What will happen, besides moves. */
    NOTE_WARNING, /* The operator must confirm it. */
    NOTE_BLOCKER,
};

struct plan {
    uint32_t operation; /* The one that does the work; 0: none is needed. */
    bool changed;       /* False if there is nothing to do, or the operation runs already. */
    unsigned node;      /* The id of a node that joins. */
    size_t warnings;    /* Both counts include notes that did not fit. */
    size_t blockers;
    size_t note_count;
    struct {
        enum note_kind kind;
        char text[PLAN_NOTE_SIZE];
    } notes[PLAN_NOTES_MAX];
};

/* Changes the topology, but not its revision. With blockers, the topology must be discarded. */
void plan_change(struct topology *topology, const struct sightings *sightings,
                 const struct change *change, struct plan *plan);

/* Appends the moves that take a leaving node's replicas elsewhere, as far as nodes qualify. Unless
 * the operation is forced, none lowers fault tolerance. Returns how many it appended. */
size_t plan_evacuation(struct topology *topology, const struct sightings *sightings,
                       struct topology_operation *operation);

bool operation_is_running(const struct topology_operation *operation);

#endif
