/* Parses lists of nameservers in the forms that people type. Pure. */
#ifndef COMMON_BASE_SETTINGS_NAMESERVER_LIST_H
#define COMMON_BASE_SETTINGS_NAMESERVER_LIST_H

#include "common/base/buf.h"

/* Append the list as RocketMQ writes it: "mq1,mq2:9877" becomes "mq1:9876;mq2:9877". It validates
 * nothing; an item that is no address stays invalid. */
void nameserver_list_normalize(struct slice typed, struct buf *out);

/* Take the next item of a list that semicolons or commas separate; false if there is none. */
bool address_list_next(struct slice *rest, struct slice *item);

#endif
