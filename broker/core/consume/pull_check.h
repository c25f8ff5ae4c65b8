/* The header of a pull, and the checks that every pull passes, whether of a queue or of an LMQ.
 *
 * A processor calls these in the order in which they stand here, which is RocketMQ's. A pull
 * commits its offset only after it has passed all of them. Errors have a remark. Loop thread only.
 * Source: PullMessageProcessor, PullMessageRequestHeader, PullSysFlag. */
#ifndef BROKER_CORE_CONSUME_PULL_CHECK_H
#define BROKER_CORE_CONSUME_PULL_CHECK_H

#include "broker/core/channel/message_filter.h"
#include "broker/core/channel/request.h"
#include "broker/machine/machine.h"

/* Bits of sys_flag. */
enum {
    PULL_COMMIT_OFFSET = 1,
    PULL_SUSPEND = 2,
    PULL_SUBSCRIPTION = 4,
};

/* Borrows from the request. */
struct pull_header {
    struct slice group;
    struct slice topic;
    int32_t queue_id;
    int64_t offset;
    int32_t sys_flag;
    int64_t commit_offset;
    struct slice expression;
    int64_t expression_version;
    struct slice expression_type;
    /* These three are what the client asked for, within the limits of the settings. */
    uint32_t messages_max;
    uint32_t bytes_max;
    uint64_t deadline_ms; /* Monotonic; 0: it does not wait. */
};

/* Also copies the two names, for a pull that outlives its request. Errors: STATUS_FIELD_MISSING. */
WARN_UNUSED enum status pull_header_read(const struct broker *broker, struct request *request,
                                         struct pull_header *header, struct name *group,
                                         struct name *topic);

/* `group` is NULL if it does not exist. Errors: STATUS_GROUP_UNKNOWN, STATUS_NO_PERMISSION. */
WARN_UNUSED enum status pull_check_group(struct request *request, const struct pull_header *header,
                                         const struct group_spec *group);

/* Errors: STATUS_NO_PERMISSION. */
WARN_UNUSED enum status pull_check_readable(struct request *request, const struct topic *topic);

/* Finds the filter, which comes with the request or was announced by a heartbeat. The caller
 * releases *filter, which stays NULL on an error. Errors: STATUS_NO_PERMISSION  the group may not
 * broadcast; STATUS_SUBSCRIPTION_UNKNOWN, and STATUS_SUBSCRIPTION_STALE without a remark  its
 * heartbeat has not come; STATUS_FILTER_UNKNOWN; those of message_filter_new(). */
WARN_UNUSED enum status pull_find_filter(struct broker *broker, struct request *request,
                                         const struct pull_header *header,
                                         const struct group_spec *group,
                                         struct message_filter **filter);

#endif
