/* The controller is the part of the metadata group's leader that owns the cluster record. It
 * receives the reports of nodes and broker groups, changes the topology, and drives operations such
 * as replica moves. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_H
#define BROKER_FEATURES_RECORD_REQUESTS_CONTROLLER_H

struct broker;
struct controller;

/* Returns NULL unless `broker` is a replica of the metadata group. The controller borrows the
 * broker; free it after the broker's proposals have ended. */
struct controller *controller_new(struct broker *broker);
void controller_free(struct controller *controller);
void controller_tick(struct controller *controller);

#endif
