/* The services of the core, in the order in which they get each event. Loop thread only. */
#ifndef BROKER_CORE_SERVICES_H
#define BROKER_CORE_SERVICES_H

#include "broker/core/service.h"

#include <stddef.h>

extern const struct service *const services[]; /* The array ends with NULL. */

/* Calls one hook of every service. `event` is the name of a member of struct service. */
#define EACH_SERVICE(event, broker)                                                                \
    for (const struct service *const *each = services; *each != NULL; each++)                      \
    service_call((*each)->event, broker)

static inline void service_call(service_hook *hook, struct broker *broker)
{
    if (hook != NULL) {
        hook(broker);
    }
}

/* Frees the state of all services. Call it after every service and the channels have closed. */
void services_free(struct broker *broker);

#endif
