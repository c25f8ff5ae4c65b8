/* The controller: the part of the metadata group's leader that owns the cluster record. It hears
 * from nodes and broker groups, changes the topology and drives the operations. Loop thread only.
 */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_H
#define BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_H

struct broker;
struct controller;

/* NULL for a broker group. Borrows the broker; free it after the broker's proposals have ended. */
struct controller *controller_new(struct broker *broker);
void controller_free(struct controller *controller);
void controller_tick(struct controller *controller);

#endif
