/* Names of lite topics and of LMQs, and lists of them. Source: LiteUtil, LmqDispatch. Pure. */
#ifndef COMMON_REMOTING_ATTRIBUTES_LITE_NAMES_H
#define COMMON_REMOTING_ATTRIBUTES_LITE_NAMES_H

#include "common/base/slice.h"

#define LMQ_PREFIX "%LMQ%"

enum {
    LITE_NAME_MAX = 64,
    LMQS_PER_MESSAGE_MAX = 256,
    /* In a list for REQUEST_RAFTMQ_LITE_SYNC, before a name: its messages go to this broker group,
     * which therefore decides who owns it. */
    LITE_HOME_MARK = '!',
    /* Actions of that request besides gRPC's four. TELL returns the lite topics that the client may
     * read, as a list. MERGE adds such a list, and evicts nobody. */
    LITE_SYNC_TELL = 4,
    LITE_SYNC_MERGE = 5,
};

/* 1 to LITE_NAME_MAX letters, digits, - and _. */
bool lite_name_valid(struct slice name);
/* LMQ_PREFIX and more UTF-8 text without controls, commas or slashes, 255 bytes in all; but not the
 * LMQ name of a lite topic. */
bool lmq_name_valid(struct slice name);
/* Of those, the ones that feature level 3 can read. */
bool lmq_name_plain(struct slice name);

/* Take apart the topic of a read: "%LMQ%$parent$name" is a lite topic, and any other valid name an
 * LMQ with an empty parent. Both borrow. False if it is neither. */
bool lmq_topic_parse(struct slice topic, struct slice *parent, struct slice *name);

/* The next of a list that commas separate; false at its end. */
bool lite_list_next(struct slice *rest, struct slice *name);

#endif
