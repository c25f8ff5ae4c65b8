/* Lists of topics or consumer groups may fill a frame, which is more JSON than a loop has the time
 * for. Another thread parses such a list, and the request is then dispatched again. Loop thread
 * only. */
#ifndef BROKER_CORE_LONG_LISTS_H
#define BROKER_CORE_LONG_LISTS_H

#include "broker/core/dispatch.h"

/* For a request beyond request_check_bounds(). STATUS_OK: its body is parsed. STATUS_PENDING: it
 * will be. Errors: STATUS_BODY_TOO_LARGE (it is no list), STATUS_DENIED, STATUS_OVERLOADED. */
WARN_UNUSED enum status long_list_admit(struct broker *broker, const struct processor *processor,
                                        struct request *request);

#endif
