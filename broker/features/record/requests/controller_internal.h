/* Shared by the files of the controller. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_INTERNAL_H
#define BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_INTERNAL_H

#include "broker/core/broker.h"
#include "broker/features/record/requests/controller.h"
#include "broker/features/record/requests/driver.h"
#include "broker/features/record/requests/record_keys.h"

enum { CONFLICTS_NAMED = 16 };

/* Items that differ between broker groups, and that the record leaves as they are. */
struct conflicts {
    uint64_t users;
    uint64_t others;
    size_t named;
    struct item_key keys[CONFLICTS_NAMED];
};

/* A pass over the record, in steps (controller_survey.c). */
struct survey {
    enum { SURVEY_RESTING, SURVEY_MIRRORS, SURVEY_SHARED } phase;
    uint64_t due_ms;
    uint64_t cursor;
    uint64_t revision; /* Of the topology when it began. A change starts it again. */
    bool all_known;    /* At that time the record had the items of every group. */
    bool all_told;     /* And every group knew that topology, so its notices reach a new group. */
    struct conflicts conflicts;
    uint32_t pending[TOPOLOGY_GROUPS_MAX];  /* By the group's place in the topology. */
    uint64_t sessions[TOPOLOGY_GROUPS_MAX]; /* Those that were complete when it began; else 0. */
};

struct controller {
    struct broker *broker;
    uint64_t epoch;            /* Rises whenever everything below is forgotten. */
    uint64_t term;             /* Of everything below; 0: it does not lead. */
    struct topology *topology; /* As in the log; NULL: there is none yet. */
    struct topology *draft;    /* Equal to it between calls. */
    uint64_t sequence;         /* Of its item. */
    bool proposing;            /* A new topology is on its way through the log. */
    size_t writes;             /* Other operations that are. */
    uint64_t step_ms;          /* Monotonic: the next step of the driver. */
    uint64_t order_ms;
    uint64_t restored_epoch; /* The latest that a node has reported while there was no topology. */
    struct sightings sightings;
    struct waits waits;
    struct survey survey;
    enum { LOSS_NONE, LOSS_REPORTED, LOSS_WRITTEN } loss; /* See take_loss(). */
    struct buf kept;            /* A field of the last response to a node. */
    struct conflicts conflicts; /* As of the last whole pass. */
};

/* Brings the controller up to date with the log and the clock.
 * Errors: STATUS_NOT_LEADER  it does not lead, or is not sure that it does;
 *         STATUS_NO_LEADER   the metadata group is below feature level 3. */
WARN_UNUSED enum status controller_refresh(struct controller *controller);

/* May it act on its topology? Not between a recovery and the first revision of the new epoch. */
bool controller_rules(const struct controller *controller);

/* Proposes a topology. `to` (may be NULL) gets `body` (copied) once the log has it, or the failure.
 * Errors: STATUS_BUSY  another is on its way; STATUS_LIMIT; those of proposer_begin(). */
WARN_UNUSED enum status controller_propose(struct controller *controller,
                                           const struct topology *topology,
                                           const struct reply_to *to, struct slice body);
/* Proposes a change of an item. The waiter may be NULL. Errors: those of proposer_begin(). */
WARN_UNUSED enum status controller_write(struct controller *controller,
                                         const struct operation_item *item,
                                         const struct waiter *waiter);
/* The same for an intent: broker group `number` is to merge `item`. */
WARN_UNUSED enum status controller_intend(struct controller *controller, int32_t number,
                                          const struct operation_item *item,
                                          const struct waiter *waiter);

/* Processors of the leader; all but the first need a topology. */
enum status controller_node_report(struct controller *controller, struct request *request);
enum status controller_group_sync(struct controller *controller, struct request *request);
enum status controller_spread(struct controller *controller, struct request *request);
enum status controller_topic_holders(struct controller *controller, struct request *request);
/* Has the record all of the group's topics and consumer groups, as it last reported them? */
bool controller_knows_items(const struct controller *controller,
                            const struct topology_group *group);
/* May the group have the topic although the record's mirror of it does not? */
bool controller_cannot_tell(const struct controller *controller, const struct topology_group *group,
                            struct slice topic);
enum status controller_status(struct controller *controller, struct request *request);
enum status controller_change(struct controller *controller, struct request *request);

void survey_step(struct controller *controller);

#endif
