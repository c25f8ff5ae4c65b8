/* Requests about the cluster record (extension.h). */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PROCESSORS_H
#define BROKER_FEATURES_RECORD_REQUESTS_PROCESSORS_H

#include "broker/core/channel/request.h"

/* The metadata group's leader serves these. Its followers and broker groups pass them on. */
enum status process_record(struct broker *broker, struct request *request);

/* Whether the group's part in the cluster lets it serve a request.
 * Errors, with a remark: STATUS_NOT_SUPPORTED  the metadata group has no messages;
 *                        STATUS_NO_PERMISSION  a group that is being retired takes no sends. */
WARN_UNUSED enum status record_admits(const struct broker *broker, struct request *request);

#endif
