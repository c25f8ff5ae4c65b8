/* Lists the topics and consumer groups that a request names, so that access to each can be checked.
 * It uses the same decoders as the request's handler. Pure. */
#ifndef BROKER_CORE_ACCESS_RESOURCES_H
#define BROKER_CORE_ACCESS_RESOURCES_H

#include "broker/core/access/policy.h"
#include "common/remoting/command.h"

struct resource_visitor {
    /* Called for each resource; returning false stops the walk. The name is empty for the cluster,
     * and if the request lacks the field. */
    bool (*visit)(struct resource_visitor *visitor, enum resource_type type, struct slice name);
    unsigned actions; /* The actions to check. For ON_QUESTION, the request itself supplies them. */
};

/* Calls the visitor for each resource. Returns false if a visit failed or the request cannot be
 * decoded. */
bool resources_visit(const struct command *command, enum resource_rule rule,
                     struct resource_visitor *visitor);

#endif
