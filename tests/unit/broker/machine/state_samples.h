/* A sample of each kind of state. The link fails for a kind that has none. */
#ifndef TESTS_UNIT_BROKER_MACHINE_STATE_SAMPLES_H
#define TESTS_UNIT_BROKER_MACHINE_STATE_SAMPLES_H

#include "broker/machine/machine_internal.h"
#include "tests/support/machine_driver.h"

enum { SAMPLE_QUEUES = 2, SAMPLE_QUEUE = 1 };

/* Where a sample lives. Its topic and consumer group exist, at the highest feature level. */
struct site {
    const char *topic;
    const char *group;
    uint64_t position; /* These are the sample's own. */
    uint8_t identity[TRANSACTION_IDENTITY_SIZE];
    struct variant variant;
};

/* `has` may change the state, so it is asked once. */
#define SAMPLE(kind)                                                                               \
    void make_##kind(struct driver *driver, struct site *site);                                    \
    bool has_##kind(struct driver *driver, const struct site *site);
STATE_KINDS(SAMPLE)
#undef SAMPLE

void sample_put_topic(struct driver *driver, const char *name, int32_t queues);
/* Applies the open entry, whose first operation must succeed. */
struct operation_result sample_apply(struct driver *driver);
/* Ends the mirror that make_MIRROR() began, so that the group takes writes. */
void sample_promote(struct driver *driver);

#endif
