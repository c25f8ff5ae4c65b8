/* The keys of items. */
#include "broker/machine/items.h"
#include "common/remoting/names.h"

struct item_key item_key(enum item_kind kind, struct slice name)
{
    ASSERT(name.size < ITEM_KEY_MAX);
    struct item_key key = {.size = 1 + name.size, .bytes = {(uint8_t)kind}};
    if (name.size > 0) {
        memcpy(key.bytes + 1, name.data, name.size);
    }
    return key;
}

enum item_class item_class_of(struct slice key)
{
    switch (key.size == 0 || key.size > ITEM_KEY_MAX ? 0 : key.data[0]) {
    case ITEM_TOPIC:
    case ITEM_CONSUMER_GROUP:
    case ITEM_GROUP_SETTING:
        return key.size > 1 && key.size <= 1 + NAME_MAX_SIZE ? ITEMS_OWN : ITEM_CLASSES;
    case ITEM_USER:
        return key.size > 1 && key.size <= 1 + NAME_MAX_SIZE ? ITEMS_SHARED : ITEM_CLASSES;
    case ITEM_SETTING:
    case ITEM_QUOTA:
    case ITEM_INTENT:
        return ITEMS_SHARED;
    case ITEM_TOPOLOGY:
    case ITEM_MIRROR:
    case ITEM_PUBLISHED:
    case ITEM_HOLDER:
    case ITEM_TALLY:
    case ITEM_LINEAGE:
        return ITEMS_PRIVATE;
    default:
        return ITEM_CLASSES;
    }
}

bool topic_has_item(struct slice topic)
{
    return !topic_is_system(topic) && !topic_is_retry(topic) && !topic_is_dead_letter(topic);
}
