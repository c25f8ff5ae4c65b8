/* Distinguishes commits into a topic from commits into an earlier, deleted topic of the same name;
 * feature level 4. Reads no paged rows; nothing fails; loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_TOPIC_BIRTH_H
#define BROKER_MACHINE_TRANSACTIONS_TOPIC_BIRTH_H

#include "broker/machine/transactions/claims.h"

struct topic_birth {
    uint64_t time_ms;
    uint64_t commits; /* How many commits the broker group had made when the topic was created. */
};

/* Returns when the topic was created, or zeros if it predates feature level 4. A topic that does
 * not exist counts as created after all commits. */
struct topic_birth machine_topic_birth(const struct machine *machine, struct slice topic);

/* True if the commits in memory include this transaction, but only from before the topic was
 * created. */
bool machine_twin_predates(const struct machine *machine, struct topic_birth birth,
                           const uint8_t *identity, const struct variant *variant);

#endif
