/* A send with TIMER_DEL_UNIQKEY stores nothing. It cancels the timers of its topic that have that
 * key and its own due time, in all broker groups. Loop thread only. Source: TimerMessageStore. */
#ifndef BROKER_CORE_PRODUCE_SEND_CANCEL_H
#define BROKER_CORE_PRODUCE_SEND_CANCEL_H

#include "broker/core/channel/request.h"

struct cancellation {
    struct slice topic; /* A valid name. */
    int32_t queue_id;
    struct slice target; /* The property's value: KEY or TOPIC+KEY. */
    uint64_t due_ms;     /* In the log's time; 0: the send is no timer. */
    int64_t born_ms;
};

/* Returns as a processor does. Errors: STATUS_MESSAGE_ILLEGAL, with the reason. */
WARN_UNUSED enum status send_cancel(struct broker *broker, struct request *request,
                                    const struct cancellation *cancellation);

#endif
