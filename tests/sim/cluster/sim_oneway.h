/* A client that streams one-way requests at every node of the first broker group, as stock clients
 * send them: transaction commits, sends, and offset commits. Call from outside any process. */
#ifndef TESTS_SIM_CLUSTER_SIM_ONEWAY_H
#define TESTS_SIM_CLUSTER_SIM_ONEWAY_H

#include "tests/sim/cluster/sim_nodes.h"

/* What the nodes have read so far. All messages go to queue 0 of STORY_TOPIC. */
struct oneway_reads {
    uint64_t commits;
    uint64_t sends;
    int64_t offsets[MEMBERS_MAX]; /* The last one, by node. */
};

void oneway_open(void);
/* Starts the client, which connects once to each node. The topic must exist. */
void oneway_begin(void);
/* Returns when it has ended. */
void oneway_end(void);

const struct oneway_reads *oneway_reads(void);
/* The consumer group that commits at this node, as static text. */
struct slice oneway_group(size_t node);

#endif
