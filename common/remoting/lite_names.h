/* Names of lite topics and of LMQs, and lists of them. Source: LiteUtil, LmqDispatch. Pure. */
#ifndef COMMON_REMOTING_LITE_NAMES_H
#define COMMON_REMOTING_LITE_NAMES_H

#include "common/base/slice.h"

#define LMQ_PREFIX "%LMQ%"

enum {
    LITE_NAME_MAX = 64,
    LMQS_PER_MESSAGE_MAX = 256,
    /* In a list for REQUEST_RAFTMQ_LITE_SYNC, before a name: its messages go to this broker group,
     * which therefore decides who owns it. */
    LITE_HOME_MARK = '!',
};

/* 1 to LITE_NAME_MAX letters, digits, - and _. */
bool lite_name_valid(struct slice name);
/* LMQ_PREFIX and at least one more character of a topic name, 255 bytes in all. */
bool lmq_name_valid(struct slice name);

/* Take apart the topic of a read: "%LMQ%$parent$name" is a lite topic, and any other valid name an
 * LMQ with an empty parent. Both borrow. False if it is neither. */
bool lmq_topic_parse(struct slice topic, struct slice *parent, struct slice *name);

/* The next of a list that commas separate; false at its end. */
bool lite_list_next(struct slice *rest, struct slice *name);

#endif
