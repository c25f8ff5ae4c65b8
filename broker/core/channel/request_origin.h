/* Tells the requests of applications from those of tools, which also send and pull. Pure. */
#ifndef BROKER_CORE_CHANNEL_REQUEST_ORIGIN_H
#define BROKER_CORE_CHANNEL_REQUEST_ORIGIN_H

#include "common/remoting/command.h"

/* Whether the request is a heartbeat, or produces or consumes in a group other than those of the
 * CLI, the console and mirrors. The sender chooses its own group, so never grant anything based on
 * this. */
bool request_is_of_application(const struct command *request);

#endif
