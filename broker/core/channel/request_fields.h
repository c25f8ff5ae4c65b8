/* Header fields on which Apache RocketMQ would act and raftmq cannot. Ignoring one would answer
 * another question than the client has asked. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_REQUEST_FIELDS_H
#define BROKER_CORE_CHANNEL_REQUEST_FIELDS_H

#include "broker/core/channel/request.h"

/* Errors: STATUS_NOT_SUPPORTED, with a remark that names the field. */
WARN_UNUSED enum status request_check_fields(struct request *request);

#endif
