/* Reads one message from its queue. Failures are reported. */
#ifndef ADMIN_CLUSTER_MESSAGES_QUEUED_MESSAGE_H
#define ADMIN_CLUSTER_MESSAGES_QUEUED_MESSAGE_H

#include "admin/cluster/dead_letters.h"

struct queued_message {
    struct brokers brokers;
    struct letter_queue queue; /* The message's queue. Only its broker, topic and id are set. */
    struct letter_reader reader;
    struct message message; /* Borrows from reader. */
};

/* Reads the message that has this name (message_name.h). Always end with queued_message_close(). */
enum cli_exit queued_message_read(struct cli *cli, const char *topic, const char *name,
                                  struct queued_message *found);
void queued_message_close(struct queued_message *found);

#endif
