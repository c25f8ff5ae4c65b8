/* Whether a replica is fit to lead, and the hand-over if it is not. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_FITNESS_H
#define BROKER_HOST_RECOVERY_GROUP_FITNESS_H

#include <stdbool.h>
#include <stdint.h>

struct group_host;

/* Zeroed when the replica opens. */
struct fitness {
    bool lags;  /* It has much to apply yet. */
    bool unfit; /* It declines leadership. */
    bool handing_over;
    uint64_t hand_over_due_ms; /* Monotonic. */
};

/* Each tick: decline leadership while much is to be applied, something is damaged, or the disk is
 * full. */
void group_look_at_fitness(struct group_host *host, uint64_t now);

#endif
