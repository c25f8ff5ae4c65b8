/* What a node knows of its cluster and runs of it, as immutable snapshots. The steward posts them
 * on a board, and the groups, the gateway and the HTTP threads take them from there. Any thread. */
#ifndef BROKER_HOST_NODE_VIEW_H
#define BROKER_HOST_NODE_VIEW_H

#include "broker/host/rules/replica_plan.h"

struct group_feed;

struct node_view {
    _Atomic size_t references;
    struct topology *topology;              /* Owned; NULL: the node has none. */
    struct group_feed *feeds[REPLICAS_MAX]; /* Of plan.replicas, held; NULL: there is none. */
    struct replica_plan plan;
};

/* Takes the topology, which may be NULL. The view has no feeds and one reference. */
struct node_view *node_view_new(const struct settings *settings, struct topology *topology);
/* NULL is harmless. */
void node_view_release(struct node_view *view);

/* How the steward fares, for metrics; and whether the mirror engine has work. */
struct node_signals {
    _Atomic bool record_reachable;
    _Atomic bool has_problem;
    /* Monotonic. Until then, a trim of some group waits for disk space for its checkpoint. */
    _Atomic uint64_t trim_starves_until_ms;
    _Atomic bool id_taken; /* A group has found that another running node has this nodeId. */
    _Atomic uint64_t successor_id; /* Of a record that was restored without this node; 0: none. */
    _Atomic uint64_t mirror_ticks; /* Rises while a group leads and has a mirror. */
};

struct node_board;

/* Its first view has the configured replicas. `monitored`: somebody reads the feeds. */
struct node_board *node_board_new(const struct settings *settings, bool monitored);
void node_board_free(struct node_board *board);
bool node_board_monitored(const struct node_board *board);
struct node_signals *node_board_signals(struct node_board *board);

/* Why a node that should have a cluster record has none. */
struct record_obstacle {
    const char *kind; /* Static: "neighbour", "fault" or "silence"; NULL: there is none. */
    char text[PROBLEM_SIZE];
};
void node_board_set_obstacle(struct node_board *board, const struct record_obstacle *obstacle);
struct record_obstacle node_board_obstacle(struct node_board *board);

/* Takes one reference. The view must not change afterwards. */
void node_board_post(struct node_board *board, struct node_view *view);

/* Replace *held, which may be NULL, by the newest view. False if it is that already, which takes
 * no lock. The caller releases the last one. */
bool node_board_follow(struct node_board *board, struct node_view **held);

#endif
