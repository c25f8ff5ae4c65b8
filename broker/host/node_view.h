/* A view is an immutable snapshot of the topology that a node knows and the replicas that it should
 * run. The steward posts each new view on a shared "board", from which the groups, the gateway and
 * the HTTP threads take it. Any thread. */
#ifndef BROKER_HOST_NODE_VIEW_H
#define BROKER_HOST_NODE_VIEW_H

#include "broker/host/clients/node_connections.h"
#include "broker/host/rules/connection_bytes.h"
#include "broker/host/rules/floating_signals.h"
#include "broker/host/rules/replica_plan.h"
#include "broker/host/storage/run_history.h"

struct group_feed;
struct mishap_event;

struct node_view {
    _Atomic size_t references;
    struct topology *topology; /* Owned; NULL if the node has no topology. */
    /* A reference to the metrics feed of each of plan.replicas; NULL if it has none. */
    struct group_feed *feeds[REPLICAS_MAX];
    struct replica_plan plan;
};

/* Takes the topology, which may be NULL. The view has no feeds and one reference. */
struct node_view *node_view_new(const struct settings *settings, struct topology *topology);
/* Accepts NULL. */
void node_view_release(struct node_view *view);

/* Flags and counters that a node's threads pass to each other, such as the steward's health for
 * metrics, and whether the mirror engine has work. */
struct node_signals {
    _Atomic bool record_reachable;
    _Atomic bool has_problem;
    /* Monotonic time until which some group's log trim is waiting for disk space for its
     * checkpoint. */
    _Atomic uint64_t trim_starves_until_ms;
    _Atomic bool id_taken; /* A group has found that another running node has this nodeId. */
    /* The id of a restored cluster that replaces this node's and does not include it; 0 if none. */
    _Atomic uint64_t successor_id;
    _Atomic uint64_t mirror_ticks; /* Rises while this node leads a group that has a mirror. */
    /* By group number, the leader that this node's replica knows; 0 if none. */
    _Atomic uint8_t leader_ids[UINT16_MAX + 1];
    /* The gateway's use of its bounds. All stay 0 on a node without one. */
    _Atomic uint64_t grpc_connections;
    _Atomic uint64_t grpc_topics;
    _Atomic uint64_t grpc_topics_max;
    struct connection_bytes connection_bytes;
    _Atomic uint64_t https_expiry_ms; /* See http_options.expiry_ms. */
    struct floating_signals floating;
    struct node_connections *connections; /* Owned by the board. */
    struct rejections *rejections;        /* Owned by the board. */
    struct run_history runs;              /* Set before the groups start. */
};

struct node_board;

/* The board's first view has the configured replicas. `monitored` says whether anything reads the
 * groups' metrics feeds. */
struct node_board *node_board_new(const struct settings *settings, bool monitored);
void node_board_free(struct node_board *board);
bool node_board_monitored(const struct node_board *board);
struct node_signals *node_board_signals(struct node_board *board);

/* Why a node that should have a cluster record has none. */
struct record_obstacle {
    /* A static text: "neighbour", "fault" or "silence"; NULL if there is no obstacle. */
    const char *kind;
    char text[PROBLEM_SIZE];
};
void node_board_set_obstacle(struct node_board *board, const struct record_obstacle *obstacle);
struct record_obstacle node_board_obstacle(struct node_board *board);

/* Passes a conn_mishap() from the gateway to whichever broker group takes it first. Events beyond a
 * small bound are dropped. Taking needs no lock while there is none. */
void node_board_post_mishap(struct node_board *board, const struct mishap_event *event);
bool node_board_take_mishap(struct node_board *board, struct mishap_event *event);

/* Makes `view` the newest, and takes over one reference to it. The view must not change
 * afterwards. */
void node_board_post(struct node_board *board, struct node_view *view);

/* Replaces *held, which may be NULL, by the newest view. Returns false, without taking a lock, if
 * it is the newest already. The caller releases the last view that it holds. */
bool node_board_follow(struct node_board *board, struct node_view **held);

#endif
