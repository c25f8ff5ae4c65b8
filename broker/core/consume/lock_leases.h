/* Renews queue locks without the log (decision 0127). The log grants a long lease, within which the
 * leader renews a lock by itself. The leader logs a release once the holder has been silent for
 * lockMaxLiveTime. Needs feature level 6, and changes nothing below it. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_LOCK_LEASES_H
#define BROKER_CORE_CONSUME_LOCK_LEASES_H

#include "common/remoting/body_lock.h"

struct broker;

/* A zeroed struct is valid. */
struct lock_leases {
    uint64_t all_renewed_ms; /* The log time at which every lock counts as renewed. */
    uint32_t unlocks; /* Clients' requests to unlock that are on their way through the log, */
    uint32_t lapses;  /* and the leader's own releases. */
};

/* The lease to log for a lock, in milliseconds. */
uint32_t lock_leases_logged_ms(const struct broker *broker);

/* Renews all locks of a request. Returns false, without effect, if the log has to decide. */
bool lock_leases_renew(struct broker *broker, const struct lock_request *request);

/* A late unlock may be older than a request to lock that was read before it, from another
 * connection. So a late request to lock is noted before it is applied, and the second function says
 * whether the client has asked for one of these locks since the freeze began. */
void lock_leases_note_late(struct broker *broker, const struct lock_request *request);
bool lock_leases_renewed_since_freeze(const struct broker *broker,
                                      const struct lock_request *request);

/* Gives every holder a whole lockMaxLiveTime to renew, as a new leader must. */
void lock_leases_restart(struct broker *broker);

void lock_leases_tick(struct broker *broker);

#endif
