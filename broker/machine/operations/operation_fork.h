/* FORK and JOIN, the operations that protect consumers when queue offsets are given out again, as
 * after a restore (fork.h). Both need feature level 4. Pure; any thread. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_FORK_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_FORK_H

#include <stdint.h>

/* FORK records that the log continues from an earlier state than clients may have seen. */
struct operation_fork {
    /* The wall-clock time of the fork, since the entry's own time is that of the old state. */
    uint64_t time_ms;
};

/* JOIN records that a consumer has shown a position in a queue that dates from after a fork. */
struct operation_join {
    uint64_t key; /* Identifies the consumer and the queue; from fork_join_key(). */
    /* The log time at which the fork's watch ends and this record may be forgotten. */
    uint64_t until_ms;
};

#endif
