/* A cluster's topology: its nodes, its broker groups and the operations that change them.
 *
 * The metadata group's leader changes it, every node keeps a copy on disk, and the CLI shows it. A
 * topology is a plain value of about 300 KB that owns nothing, so keep it on the heap. The JSON
 * form is in docs/protocol.md. Pure; any thread. */
#ifndef COMMON_REMOTING_CLUSTER_TOPOLOGY_H
#define COMMON_REMOTING_CLUSTER_TOPOLOGY_H

#include "common/base/host.h"
#include "common/base/limits.h"
#include "common/base/lineage.h"
#include "common/base/name.h"
#include "common/remoting/json_text.h"

/* No broker group can have this name, because of the dot. */
#define METADATA_GROUP "raftmq.metadata"

enum {
    NODE_ID_MAX = 255,
    TOPOLOGY_GROUPS_MAX = 512, /* With the metadata group and the retired ones. */
    TOPOLOGY_OPERATIONS_MAX = 32,
    TOPOLOGY_MOVES_MAX = 1024,
    TOPOLOGY_DEPARTURES_MAX = 1024,
    TOPOLOGY_TEXT_MAX = 1024 * 1024, /* Bytes of JSON. */
    RACK_SIZE = 64,
    FAILURE_SIZE = 256,
    METADATA_NUMBER = -1,
};

struct node_set {
    uint64_t bits[(NODE_ID_MAX + 1) / 64];
};

bool node_set_has(const struct node_set *set, uint64_t id);
/* The id is at most NODE_ID_MAX. */
void node_set_put(struct node_set *set, uint64_t id, bool member);
unsigned node_set_count(const struct node_set *set);
bool node_set_equals(const struct node_set *a, const struct node_set *b);
/* The lowest member above `after`; 0 if there is none. */
unsigned node_set_next(const struct node_set *set, unsigned after);

#define NODE_SET_FOREACH(id, set)                                                                  \
    for (unsigned id = node_set_next(set, 0); (id) != 0; (id) = node_set_next(set, id))

enum node_state {
    NODE_UNUSED,  /* No node has had this id. */
    NODE_INVITED, /* Its configuration was written, and it has not started yet. */
    NODE_ACTIVE,
    NODE_LEAVING,
    NODE_REMOVED,
};

struct topology_node {
    enum node_state state;
    struct host client_host; /* With the ports of broker group 0. */
    struct host raft_host;
    char rack[RACK_SIZE]; /* Empty: the node is a rack of its own. */
};

enum group_state {
    GROUP_STARTING, /* It runs, but clients do not see it until it has the cluster's users. */
    GROUP_ACTIVE,
    GROUP_CLOSING,  /* Routes show it as read-only, and it still takes sends. */
    GROUP_DRAINING, /* It rejects sends. */
    GROUP_UNLISTED, /* It is empty and has left the routes. */
    GROUP_RETIRED,  /* Nodes stop it and delete its data. */
};

struct topology_group {
    struct name name;
    int32_t number; /* Selects its ports, and is never used again. */
    enum group_state state;
    struct node_set replicas; /* Nodes that run it. Empty: its leader has not reported yet. */
    /* Those of them that an operation chose. The others run it because they are configured to. */
    struct node_set placed;
    struct node_set left;   /* Nodes that must stop it and delete its data. */
    struct node_set freed;  /* Nodes whose departure has ended. It permits no second deletion. */
    uint8_t leader;         /* The preferred one; 0: none. */
    struct lineage lineage; /* As last adopted; zero: none was reported. */
    /* What the operator asked for, from feature level 5 on. Read it through group_intent.h. */
    uint8_t intended; /* Voters; 0: not recorded. */
    uint8_t pinned;   /* The leader; 0: none. */
};

enum operation_kind {
    KIND_DECOMMISSION,
    KIND_ADD_GROUP,
    KIND_RETIRE_GROUP,
    KIND_MOVE,
    KIND_REBALANCE
};
enum operation_state { OPERATION_RUNNING, OPERATION_CANCELING, OPERATION_DONE, OPERATION_CANCELED };

struct topology_operation {
    uint32_t id; /* From 1. */
    enum operation_kind kind;
    enum operation_state state;
    int32_t subject; /* A node's id or a group's number; 0 for a rebalance. */
    bool force;
    uint32_t grace_ms;    /* How long clients may use an old route. */
    uint32_t moves_total; /* Its unfinished moves are in the topology. */
    uint64_t began_ms;    /* Log time, as are the next two. */
    uint64_t step_ms;     /* When a retiring group entered its state. */
    uint64_t ended_ms;
    uint64_t revision; /* Of the topology in which its present step began. */
    /* Why it cannot do all that was planned; else empty. It then ends as canceled, which is what
     * release 0.3 can read. */
    char failure[FAILURE_SIZE];
};

enum move_phase {
    MOVE_WAITING,
    MOVE_CLEARING,  /* The target deletes whatever it has of the group. */
    MOVE_COPYING,   /* It resyncs and becomes a voter. */
    MOVE_HANDING,   /* Leadership and clients leave the source. */
    MOVE_REMOVING,  /* The source leaves the membership. */
    MOVE_REVERTING, /* Canceled: the target leaves it. */
};

struct topology_move {
    uint32_t operation; /* 0: the metadata group moves by itself. */
    int32_t group;      /* Its number. */
    uint8_t from;       /* 0: the group gains a replica. */
    uint8_t to;         /* 0: the group loses one. */
    enum move_phase phase;
    uint64_t revision; /* Of the topology in which the phase began. */
};

/* How far a group's log had got when a node left it. It lasts until the node's data is gone. */
struct topology_departure {
    int32_t group; /* Its number. */
    uint8_t node;
    uint64_t term; /* 0: the group was retired, and its replicas stopped in any term. */
    uint64_t time_ms;
};

struct topology {
    uint64_t id;       /* Random; tells the records of two clusters apart. */
    uint64_t revision; /* From 1; rises with every change, and into the epoch of a recovery. */
    int32_t port_step;
    int32_t metadata_offset; /* Of the metadata group's ports from those of group 0. */
    uint32_t last_operation;
    struct topology_node nodes[NODE_ID_MAX + 1]; /* By id. */
    size_t group_count;
    struct topology_group groups[TOPOLOGY_GROUPS_MAX]; /* Ascending by number. */
    size_t operation_count;
    struct topology_operation operations[TOPOLOGY_OPERATIONS_MAX]; /* Oldest first. */
    size_t move_count;
    struct topology_move moves[TOPOLOGY_MOVES_MAX]; /* In the order in which they start. */
    size_t departure_count;
    struct topology_departure departures[TOPOLOGY_DEPARTURES_MAX]; /* Oldest first. */
};

/* The caller frees the result. A NULL source gives an empty topology. */
struct topology *topology_copy(const struct topology *source);

/* These return NULL if there is none. As with strchr(), the result is as constant as the argument.
 */
struct topology_group *topology_group_named(const struct topology *topology, struct slice name);
struct topology_group *topology_group_numbered(const struct topology *topology, int32_t number);
struct topology_operation *topology_operation(const struct topology *topology, uint32_t id);
struct topology_departure *topology_departure(const struct topology *topology, int32_t group,
                                              uint64_t node);

/* Inserts a group in its place. NULL if the table is full or the name or number is taken. */
struct topology_group *topology_add_group(struct topology *topology, struct slice name,
                                          int32_t number);

/* The address of a group's replica, from a node's client_host or raft_host. Its port is 0 if that
 * of the node is, or if it would be out of range. */
struct host topology_address(const struct topology *topology, int32_t number, struct host node);

/* Does any other node hold a replica? */
bool topology_has_others(const struct topology *topology, uint64_t node);

/* Is a move taking this member out of the group? It would only hand leadership back. The topology
 * may be NULL. */
bool topology_member_leaves(const struct topology *topology, int32_t number, uint64_t id);

/* Whether clients should find the group in routes. */
bool group_state_is_listed(enum group_state state);
/* Letters, digits and - _ . only, and shorter than RACK_SIZE. */
bool rack_name_valid(struct slice name);

/* The words of the JSON form; static text. */
const char *node_state_name(enum node_state state);
const char *group_state_name(enum group_state state);
const char *operation_kind_name(enum operation_kind kind);
const char *operation_state_name(enum operation_state state);
const char *move_phase_name(enum move_phase phase);

void topology_encode(const struct topology *topology, struct buf *out);
void topology_put_move(struct json_writer *json, const struct topology *topology,
                       const struct topology_move *move);
/* Errors: STATUS_MALFORMED, and the content of *topology is undefined. */
WARN_UNUSED enum status topology_decode(struct slice text, struct topology *topology);

#endif
