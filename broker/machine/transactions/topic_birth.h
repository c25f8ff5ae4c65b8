/* Tells commits into a topic from those into a deleted one of its name; feature level 4.
 * Reads no row; nothing fails; loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_TOPIC_BIRTH_H
#define BROKER_MACHINE_TRANSACTIONS_TOPIC_BIRTH_H

#include "broker/machine/transactions/claims.h"

struct topic_birth {
    uint64_t time_ms;
    uint64_t commits; /* The history's count at that time. */
};

/* Zero if the topic is older than the level. One that does not exist is born after all commits. */
struct topic_birth machine_topic_birth(const struct machine *machine, struct slice topic);

/* Is the latest twin in memory a commit from before the topic's birth? */
bool machine_twin_predates(const struct machine *machine, struct topic_birth birth,
                           const uint8_t *identity, const struct variant *variant);

#endif
