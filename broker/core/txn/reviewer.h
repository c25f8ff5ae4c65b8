/* Logs what apply cannot read for itself (feature level 4): the tracingProperties setting, the
 * variants of open transactions that predate it, and the messages of contradicted ones.
 *
 * It works in bounded rounds, and repeats whatever fails. Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_REVIEWER_H
#define BROKER_CORE_TXN_REVIEWER_H

struct broker;
struct reviewer;

/* Borrows the broker. A round that is under way at the end frees the reviewer when it ends. */
struct reviewer *reviewer_new(struct broker *broker);
void reviewer_free(struct reviewer *reviewer);

/* After the run-time settings have been read. */
void reviewer_tick(struct reviewer *reviewer);
void reviewer_turn(struct reviewer *reviewer);

/* A claim waits for a stale variant: look for those again. Accepts NULL. */
void reviewer_wake(struct reviewer *reviewer);

#endif
