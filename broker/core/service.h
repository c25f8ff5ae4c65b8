/* A service is the set of hooks with which one folder of broker/core handles the events in a
 * broker's life. Its state is behind one pointer in struct broker, and only folders above it may
 * include the header that declares that state.
 *
 * Initialize every member by position, so that a new event fails the build until each service
 * handles it. A NULL hook does nothing. Loop thread only. */
#ifndef BROKER_CORE_SERVICE_H
#define BROKER_CORE_SERVICE_H

struct broker;

typedef void service_hook(struct broker *broker);

struct service {
    service_hook *open;
    service_hook *turn; /* Runs at the end of each loop iteration. */
    /* Runs after the `turn` hooks of all services, and before proposer_turn(). */
    service_hook *flush;
    service_hook *tick; /* Runs about every BROKER_TICK_MS. */
    /* The part of a tick that makes messages visible. It is skipped while a leader is catching up
     * on deletions. */
    service_hook *publish;
    service_hook *lead;   /* Runs when this replica becomes leader. */
    service_hook *follow; /* Runs when this replica stops being leader. */
    service_hook *stop;   /* Ends waiting requests at shutdown, while the proposer still runs. */
    /* Releases resources. The service's state stays readable until all services have closed. */
    service_hook *close;
};

#endif
