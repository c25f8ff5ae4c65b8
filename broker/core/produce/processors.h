/* Processors that store messages.
 * dispatch.c names their request codes, dispatch.h their errors. Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_PROCESSORS_H
#define BROKER_CORE_PRODUCE_PROCESSORS_H

#include "broker/core/channel/request.h"

/* process_send.c: SEND_MESSAGE, _V2, SEND_BATCH_MESSAGE */
enum status process_send(struct broker *broker, struct request *request);
/* process_send_back.c: CONSUMER_SEND_MSG_BACK */
enum status process_send_back(struct broker *broker, struct request *request);
/* process_recall.c: RECALL_MESSAGE */
enum status process_recall(struct broker *broker, struct request *request);
/* process_delayed.c: RAFTMQ_LIST_DELAYED */
enum status process_list_delayed(struct broker *broker, struct request *request);
/* process_reply.c: SEND_REPLY_MESSAGE, _V2; RAFTMQ_REPLY */
enum status process_send_reply(struct broker *broker, struct request *request);
enum status process_passed_reply(struct broker *broker, struct request *request);
/* process_refill.c */
enum status process_refill(struct broker *broker, struct request *request);
enum status process_refill_lite(struct broker *broker, struct request *request);

#endif
