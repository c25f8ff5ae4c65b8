/* The planner turns an operator's command into a change of the topology. Pure: a dry run plans on a
 * copy and discards it. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLANNER_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLANNER_H

#include "broker/features/record/requests/sightings.h"

enum {
    REPLICAS_USUAL = 3,
    /* The default time that clients get to leave an old route. They refresh routes every 30
     * seconds. */
    GRACE_USUAL_MS = 35000,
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
    /* The node to join (0: any free id), to decommission or to pin a leader to, or a move's
     * source. */
    unsigned node;
    unsigned to;
    /* The nodes of a new broker group. If empty, the planner chooses them. */
    struct node_set nodes;
    /* The replica count. 0 means the default, or for a rebalance each group's intended count. */
    unsigned replicas;
    uint32_t operation;
    struct topology_node joiner;
    uint32_t grace_ms;
    bool force;      /* Retire a group although messages would be lost. */
    uint64_t now_ms; /* The current time of the metadata group's log. */
    /* For retiring a group: `topics` counts its topics, and `sole_topics` those that no other
     * active group has. */
    uint64_t topics;
    uint64_t sole_topics;
    struct name sole_topic;
    /* How many of the retiring group's topics have their own retention time. */
    uint64_t kept_topics;
    struct name kept_topic;
    /* A topic that keeps idempotency keys in the retiring group; empty if there is none. */
    struct name idempotent_topic;
    bool names_topic; /* For adding a group: a topic already has the new group's name. */
};

enum note_kind {
    NOTE_STEP,    /* Describes something that will happen, other than a move. */
    NOTE_WARNING, /* A risk that the operator must confirm before the change starts. */
    NOTE_BLOCKER,
};

struct plan {
    /* The id of the operation that carries out the change; 0 if none is needed. */
    uint32_t operation;
    bool changed;  /* False if there is nothing to do, or if the operation is already running. */
    unsigned node; /* The id of a node that joins. */
    /* `warnings` and `blockers` also count the notes that did not fit into `notes`. */
    size_t warnings;
    size_t blockers;
    size_t note_count;
    struct {
        enum note_kind kind;
        char text[PLAN_NOTE_SIZE];
    } notes[PLAN_NOTES_MAX];
};

/* Applies the command to the topology, without raising its revision, and describes it in *plan. If
 * the plan has blockers, the caller must discard the topology. */
void plan_change(struct topology *topology, const struct sightings *sightings,
                 const struct change *change, struct plan *plan);

/* Appends the moves that take a leaving node's replicas to other nodes, as far as suitable ones
 * exist. Unless the operation is forced, no move lowers fault tolerance. Returns the number of
 * moves appended. */
size_t plan_evacuation(struct topology *topology, const struct sightings *sightings,
                       struct topology_operation *operation);

bool operation_is_running(const struct topology_operation *operation);

#endif
