/* The attributes of a consumer group, stored as one text: "key=value" items, sorted by key and
 * separated by commas. Changes have the same form in any order, and an empty value removes its key.
 * Pure. Apache's counterparts: SubscriptionGroupAttributes, AttributeUtil. */
#ifndef COMMON_REMOTING_ATTRIBUTES_GROUP_ATTRIBUTES_H
#define COMMON_REMOTING_ATTRIBUTES_GROUP_ATTRIBUTES_H

#include "common/remoting/body.h"

#define GROUP_PRIORITY_FACTOR "priority.factor"
#define GROUP_LITE_TOPIC "lite.bind.topic"
#define GROUP_LITE_MODEL "lite.sub.model"
#define GROUP_LITE_QUOTA "lite.sub.client.quota"
#define GROUP_LITE_RESET_EVICTED "lite.sub.reset.offset.exclusive"
#define GROUP_LITE_RESET_UNSUBSCRIBED "lite.sub.reset.offset.unsubscribe"
#define GROUP_OFFSETS_ELSEWHERE "offsets.elsewhere"
#define GROUP_LETTER_HANDLER "dead.letter.handler"
#define GROUP_IGNORE_ORDER "ignore.order"

enum { GROUP_ATTRIBUTES_MAX = 1024 /* The most bytes of the stored text, and of changes. */ };

/* Append the changes that a SubscriptionGroupConfig asks for. Its keys are "+key" or "-key"; a bare
 * key, as in a configuration that was read back, stands for "+key". Returns NULL, or a static error
 * message. */
const char *group_attributes_parse(const struct text_pair *pairs, size_t count,
                                   struct buf *changes);

/* Append the stored attributes `kept` with the changes applied. The state machine calls this, so
 * its results must be the same in every release. */
void group_attributes_change(struct slice kept, struct slice changes, struct buf *out);

/* The value of an attribute, borrowed from `kept`; empty if the key is absent. */
struct slice group_attribute(struct slice kept, const char *key);
int64_t group_attribute_number(struct slice kept, const char *key, int64_t otherwise);

/* Splits the attributes into pairs, which live in the arena and borrow from `kept`. */
const struct text_pair *group_attributes_list(struct slice kept, struct arena *arena,
                                              size_t *count);

/* The percentage of pops that take messages in order of priority. */
static inline int32_t group_priority_factor(struct slice kept)
{
    return (int32_t)group_attribute_number(kept, GROUP_PRIORITY_FACTOR, 100);
}

enum { GROUP_LITE_QUOTA_MAX = 10000 };

/* How many lite topics one client may subscribe to. */
static inline int32_t group_lite_quota(struct slice kept)
{
    return (int32_t)group_attribute_number(kept, GROUP_LITE_QUOTA, 2000);
}

static inline bool group_lite_exclusive(struct slice kept)
{
    return slice_equals_text(group_attribute(kept, GROUP_LITE_MODEL), "Exclusive");
}

static inline bool group_keeps_offsets_elsewhere(struct slice kept)
{
    return slice_equals_text(group_attribute(kept, GROUP_OFFSETS_ELSEWHERE), "true");
}

static inline bool group_ignores_order(struct slice kept)
{
    return slice_equals_text(group_attribute(kept, GROUP_IGNORE_ORDER), "true");
}

#endif
