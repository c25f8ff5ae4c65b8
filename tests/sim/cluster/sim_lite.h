/* Lite topics in the simulator: their clients (sim_client_lite.c), and their part of the ledger
 * (sim_ledger_lite.c), which has a flat model of a few fixed names. */
#ifndef TESTS_SIM_CLUSTER_SIM_LITE_H
#define TESTS_SIM_CLUSTER_SIM_LITE_H

#include "tests/sim/cluster/sim_ledger.h"

#define SIM_LITE_TOPIC "chats"

enum {
    SIM_LITE_NAMES = 6,   /* "n0", "n1", ... */
    SIM_LITE_CLIENTS = 2, /* "lite-1", "lite-2" */
    SIM_LITE_RETRIES = 2,
};

enum sim_lite_group { SIM_LITE_SHARED, SIM_LITE_OWNED, SIM_LITE_GROUPS };

static inline const char *sim_lite_group_name(enum sim_lite_group group)
{
    return group == SIM_LITE_OWNED ? "OWNED" : "SHARED";
}

struct machine;
struct sim_client;

/* One step of a client. */
void sim_client_lite(struct sim_client *client);

/* Applies an operation whose header is at `position`. True if it stores its message. */
bool ledger_lite_apply(struct ledger_group *group, const struct operation *operation,
                       uint64_t position);
/* The lite topics' horizon is about to rise to this position. */
void ledger_lite_delete(struct ledger_group *group, uint64_t horizon);
/* The log's time has stepped. */
void ledger_lite_step(struct ledger_group *group, uint64_t step_ms);
void ledger_lite_close(struct ledger_group *group);

/* What a client was given. */
struct lite_given {
    enum sim_lite_group group;
    struct slice client;
    struct slice name;
    int64_t offset;
    uint64_t pop_ms;
    uint64_t position;
    uint32_t repeats;
};
void ledger_lite_given(const struct ledger_group *group, const struct lite_given *given);
bool ledger_lite_subscribed(const struct ledger_group *group, enum sim_lite_group consumers,
                            struct slice client, struct slice name);

/* What is yet to be consumed or swept; NULL: nothing. */
const char *ledger_lite_left(const struct ledger_group *group);
/* Reads the machine's store. */
void ledger_lite_compare(const struct ledger_group *group, const char *who,
                         const struct machine *machine);

#endif
