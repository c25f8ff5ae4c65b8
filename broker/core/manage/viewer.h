/* Decides which topics and consumer groups the sender of a request may see. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_VIEWER_H
#define BROKER_CORE_MANAGE_VIEWER_H

#include "broker/core/access/policy.h"
#include "broker/core/channel/request.h"
#include "common/remoting/json_text.h"

/* Whether the sender's rights on the cluster let it see every topic and consumer group in a
 * list. */
bool viewer_sees_all(const struct broker *broker, const struct request *request);

/* Returns the subset of the `wanted` actions that the sender may take on a resource. The resource
 * need not exist. */
unsigned viewer_rights(const struct broker *broker, const struct request *request, unsigned wanted,
                       enum resource_type type, struct slice name);

/* Write the actions' names as the member `rights` of an open object. */
void viewer_put_rights(struct json_writer *json, unsigned actions);

#endif
