/* What a folder of the core does at each event in a broker's life. Its state is behind one pointer
 * in struct broker, and only folders above it may include the header that declares that state.
 *
 * Initialize every member by position, so that a new event fails the build until each service has
 * answered it. NULL does nothing. Loop thread only. */
#ifndef BROKER_CORE_SERVICE_H
#define BROKER_CORE_SERVICE_H

struct broker;

typedef void service_hook(struct broker *broker);

struct service {
    service_hook *open;
    service_hook *turn;    /* At the end of each loop turn. */
    service_hook *flush;   /* After every service's turn, and before the proposer's. */
    service_hook *tick;    /* Every BROKER_TICK_MS or so. */
    service_hook *publish; /* The part of a tick that makes messages visible; it may be skipped. */
    service_hook *lead;    /* This replica has begun to lead. */
    service_hook *follow;  /* It has ceased to. */
    service_hook *stop;    /* Ends what waits, while the proposer still runs. */
    service_hook *close;   /* Its state stays readable until all have closed. */
};

#endif
