/* Copies a decoded request, so that it can outlive the network buffer that it points into. Pure. */
#ifndef BROKER_CORE_CHANNEL_COMMAND_COPY_H
#define BROKER_CORE_CHANNEL_COMMAND_COPY_H

#include "common/remoting/command.h"

/* Bytes that command_copy() allocates. */
size_t command_copy_size(const struct command *command);
/* A deep copy in one block, to be released with free(). */
struct command *command_copy(const struct command *command);

#endif
