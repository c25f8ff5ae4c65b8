/* A corrupt replica's wait for permission to go offline. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_DAMAGE_H
#define BROKER_HOST_RECOVERY_GROUP_DAMAGE_H

#include <stdbool.h>
#include <stdint.h>

struct group_host;

/* Zeroed when the replica opens. Monotonic milliseconds. */
struct offline_wait {
    uint64_t since_ms;     /* 0: it does not wait. */
    uint64_t hand_over_ms; /* When it began to hand leadership over; 0: not yet. */
    bool told;
};

/* Each tick: is it damaged, and can the group spare it? Then it is to be closed. */
void group_look_at_damage(struct group_host *host, uint64_t now);

#endif
