/* Processors that manage topics and consumer groups.
 * dispatch.c names their request codes, dispatch.h their errors. Loop thread only. */
#ifndef BROKER_CORE_METADATA_PROCESSORS_H
#define BROKER_CORE_METADATA_PROCESSORS_H

#include "broker/core/channel/request.h"

/* process_topic.c */
enum status process_put_topic(struct broker *broker, struct request *request);
enum status process_put_topics(struct broker *broker, struct request *request);
enum status process_delete_topic(struct broker *broker, struct request *request);
enum status process_delete_topics(struct broker *broker, struct request *request);
enum status process_get_topic(struct broker *broker, struct request *request);
enum status process_all_topics(struct broker *broker, struct request *request);
enum status process_system_topics(struct broker *broker, struct request *request);
/* process_group.c */
struct group_config;
/* May a group be so? Errors: STATUS_GROUP_INVALID, STATUS_INVALID_ARGUMENT. */
enum status group_config_check(struct broker *broker, struct request *request,
                               const struct group_config *config);
/* Append the operation for a configuration that has passed that check. */
enum { GROUP_PUT_SIZE_MAX = 1536 };
void group_config_put(struct buf *entry, const struct group_config *config);
enum status process_put_group(struct broker *broker, struct request *request);
enum status process_delete_group(struct broker *broker, struct request *request);
enum status process_delete_groups(struct broker *broker, struct request *request);
enum status process_get_group(struct broker *broker, struct request *request);
enum status process_all_groups(struct broker *broker, struct request *request);

#endif
