/* The topic attribute reserve.time: for how long a topic keeps its messages.
 *
 * As in RocketMQ, a plain number is hours, and -1 and 0 stand for the broker's default (source:
 * FlatMessageFile.getFileReservedHours). raftmq also takes a number with ms, s, m, h or d, and the
 * word `unlimited`. A hundred years or more is unlimited too. Pure. */
#ifndef COMMON_REMOTING_ATTRIBUTES_RESERVE_TIME_H
#define COMMON_REMOTING_ATTRIBUTES_RESERVE_TIME_H

#include "common/base/buf.h"
#include "common/base/check.h"
#include "common/base/slice.h"

#define TOPIC_RESERVE_TIME "reserve.time"
/* With the value "true": reserve.time counts only where it is longer than the default. It marks a
 * time that deleted nothing where it was set: in an earlier release, or in RocketMQ's commit log.
 */
#define TOPIC_RESERVE_EXTEND_ONLY "reserve.extend.only"
#define RESERVE_DEFAULT UINT64_C(0)
#define RESERVE_UNLIMITED UINT64_MAX
enum { RESERVE_TEXT_SIZE = 24 };

/* Milliseconds, or one of the two above. */
WARN_UNUSED bool reserve_time_parse(struct slice text, uint64_t *ms);
/* As an attribute's value, which RocketMQ understands unless it needs a unit below hours. */
void reserve_time_format(uint64_t ms, char text[RESERVE_TEXT_SIZE]);
/* For people: "default", "unlimited", or a number with the largest unit that divides it. */
void reserve_time_describe(uint64_t ms, char text[RESERVE_TEXT_SIZE]);
/* Of a topic's attributes as the broker keeps them. A value that is no time is the default. */
uint64_t reserve_time_of(struct slice attributes);
/* The same, but RESERVE_DEFAULT if it may only extend `default_ms` (0: unlimited) and does not. */
uint64_t reserve_time_in_effect(struct slice attributes, uint64_t default_ms);
/* Appends the attributes with TOPIC_RESERVE_EXTEND_ONLY. False, and appends nothing, if they have
 * no time or have that mark already. */
bool reserve_time_mark(struct slice attributes, struct buf *out);

#endif
