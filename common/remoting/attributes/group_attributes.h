/* The attributes of a consumer group, kept as one text: "key=value" items, sorted by key and
 * separated by commas. Changes have the same form in any order, and an empty value removes its key.
 * Source: SubscriptionGroupAttributes, AttributeUtil. Pure. */
#ifndef COMMON_REMOTING_ATTRIBUTES_GROUP_ATTRIBUTES_H
#define COMMON_REMOTING_ATTRIBUTES_GROUP_ATTRIBUTES_H

#include "common/remoting/body.h"

#define GROUP_PRIORITY_FACTOR "priority.factor"
#define GROUP_LITE_TOPIC "lite.bind.topic"
#define GROUP_LITE_MODEL "lite.sub.model"
#define GROUP_LITE_QUOTA "lite.sub.client.quota"
#define GROUP_LITE_RESET_EVICTED "lite.sub.reset.offset.exclusive"
#define GROUP_LITE_RESET_UNSUBSCRIBED "lite.sub.reset.offset.unsubscribe"

enum { GROUP_ATTRIBUTES_MAX = 1024 /* Bytes of the kept text, and of changes. */ };

/* Append the changes that a SubscriptionGroupConfig asks for. Its keys are "+key" or "-key"; a bare
 * one, as in a configuration that was read, stands for "+key". Returns NULL, or why they are
 * invalid (static). */
const char *group_attributes_parse(const struct text_pair *pairs, size_t count,
                                   struct buf *changes);

/* Append the kept text with the changes made. Apply calls it, so its results must never change. */
void group_attributes_change(struct slice kept, struct slice changes, struct buf *out);

/* The value, borrowed; empty if the key is absent. */
struct slice group_attribute(struct slice kept, const char *key);
int64_t group_attribute_number(struct slice kept, const char *key, int64_t otherwise);

/* The pairs live in the arena, and borrow from the text. */
const struct text_pair *group_attributes_list(struct slice kept, struct arena *arena,
                                              size_t *count);

/* The percentage of pops that go by priority. */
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

#endif
