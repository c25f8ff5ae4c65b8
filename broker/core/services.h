/* The services of the core, in the order in which they get each event. Loop thread only. */
#ifndef BROKER_CORE_SERVICES_H
#define BROKER_CORE_SERVICES_H

#include "broker/core/service.h"

#include <stddef.h>

extern const struct service *const services[]; /* Ends with NULL. */

/* `event` is a member of struct service. */
#define EACH_SERVICE(event, broker)                                                                \
    for (const struct service *const *each = services; *each != NULL; each++)                      \
    service_call((*each)->event, broker)

static inline void service_call(service_hook *hook, struct broker *broker)
{
    if (hook != NULL) {
        hook(broker);
    }
}

/* After every service has closed, and the channels with them. */
void services_free(struct broker *broker);

#endif
