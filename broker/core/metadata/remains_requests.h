/* REQUEST_RAFTMQ_REMAINS reports what would be lost if a topic, or this whole broker group, were
 * deleted. Requests are queued, and each loop iteration takes one step of a scan. Loop thread
 * only. */
#ifndef BROKER_CORE_METADATA_REMAINS_REQUESTS_H
#define BROKER_CORE_METADATA_REMAINS_REQUESTS_H

#include "broker/core/channel/request.h"

struct remains_requests;

struct remains_requests *remains_requests_new(void);
/* Rejects the waiting requests with STATUS_SHUTTING_DOWN. */
void remains_requests_free(struct broker *broker);
void remains_requests_turn(struct broker *broker);

/* Errors: STATUS_TOPIC_UNKNOWN, STATUS_OVERLOADED, STATUS_INVALID_ARGUMENT. */
enum status process_remains(struct broker *broker, struct request *request);

#endif
