/* A topic is deleted and used again while one broker group is down. That group returns with the
 * record or before it, and its clocks may be behind. A client never stops sending to it, and must
 * find what was acknowledged after the deletion, and nothing from before. */
#ifndef TESTS_SIM_CLUSTER_SIM_NAMES_H
#define TESTS_SIM_CLUSTER_SIM_NAMES_H

#include <stdint.h>

struct sim_name_counts {
    uint64_t deletions;
    uint64_t creations;
    uint64_t unaware; /* Messages that the group took while nobody could tell it. */
};

/* Runs the world. Ends the program if a promise is broken. */
struct sim_name_counts sim_names_run(void);

#endif
