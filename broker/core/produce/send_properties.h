/* Finds the system properties that request a special action which a send may not support
 * (docs/reference/properties.md). They are ignored in a message that an application has received
 * and sends on. Pure. Source: MessageConst, HookUtils. */
#ifndef BROKER_CORE_PRODUCE_SEND_PROPERTIES_H
#define BROKER_CORE_PRODUCE_SEND_PROPERTIES_H

#include "common/base/slice.h"

struct send_wishes {
    /* The value of TIMER_DEL_UNIQKEY, borrowed; empty if the send cancels no timer. */
    struct slice cancels;
    const char *error; /* Why the message is rejected, as a static text; or NULL. */
};

struct send_wishes send_properties_read(struct slice properties, bool in_batch);

/* Whether the message has only the properties that every stock client sets, which need no special
 * handling. Takes one quick pass. */
bool send_properties_are_plain(struct slice properties);
/* Returns the properties (borrowed), or an empty slice if they are all ordinary ones or a half
 * message's TRAN_MSG and PGROUP. Searching the result for any other name then costs nothing in the
 * common case. */
struct slice send_properties_unusual(struct slice properties, bool in_batch);

#endif
