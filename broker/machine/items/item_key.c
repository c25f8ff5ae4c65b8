/* Builds and classifies the keys of items (items.h). */
#include "broker/machine/items/items.h"
#include "common/remoting/names.h"

struct item_key item_key(enum item_kind kind, struct slice name)
{
    ASSERT(name.size < ITEM_KEY_MAX);
    struct item_key key; // Left uninitialized, because zeroing it would slow down every send.
    key.size = 1 + name.size;
    key.bytes[0] = (uint8_t)kind;
    if (name.size > 0) {
        memcpy(key.bytes + 1, name.data, name.size);
    }
    return key;
}

struct item_key life_key(enum item_kind kind, struct slice name)
{
    ASSERT(name.size + 1 < ITEM_KEY_MAX);
    struct item_key key; // Built in one step, because every transaction needs one.
    key.size = 2 + name.size;
    key.bytes[0] = ITEM_LIFE;
    key.bytes[1] = (uint8_t)kind;
    if (name.size > 0) {
        memcpy(key.bytes + 2, name.data, name.size);
    }
    return key;
}

struct item_key record_key(enum item_kind kind, int32_t number, struct slice inner)
{
    ASSERT(number >= 0 && number <= UINT16_MAX && inner.size > 0 &&
           inner.size <= ITEM_KEY_MAX - RECORD_KEY_AT_INNER);
    struct item_key key = {.size = RECORD_KEY_AT_INNER + inner.size, .bytes = {(uint8_t)kind}};
    be16_put(key.bytes + RECORD_KEY_AT_NUMBER, (uint16_t)number);
    memcpy(key.bytes + RECORD_KEY_AT_INNER, inner.data, inner.size);
    return key;
}

struct slice deletion_subject(struct slice key)
{
    bool valid = key.size > RECORD_KEY_AT_INNER + 1 &&
                 key.size <= RECORD_KEY_AT_INNER + 1 + NAME_MAX_SIZE &&
                 (key.data[RECORD_KEY_AT_INNER] == ITEM_TOPIC ||
                  key.data[RECORD_KEY_AT_INNER] == ITEM_CONSUMER_GROUP);
    return slice_from(key, valid ? RECORD_KEY_AT_INNER : key.size);
}

bool item_needs_lives(struct slice key)
{
    return key.data[0] == ITEM_READER || key.data[0] == ITEM_DELETION || key.data[0] == ITEM_LIFE ||
           key.data[0] == ITEM_FORK;
}

enum item_class item_class_of(struct slice key)
{
    switch (key.size == 0 || key.size > ITEM_KEY_MAX ? 0 : key.data[0]) {
    case ITEM_TOPIC:
    case ITEM_CONSUMER_GROUP:
    case ITEM_GROUP_SETTING:
        return key.size > 1 && key.size <= 1 + NAME_MAX_SIZE ? ITEMS_OWN : ITEM_CLASSES;
    case ITEM_USER:
    case ITEM_ORDERED:
        return key.size > 1 && key.size <= 1 + NAME_MAX_SIZE ? ITEMS_SHARED : ITEM_CLASSES;
    case ITEM_DELETION:
        return deletion_subject(key).size > 0 ? ITEMS_SHARED : ITEM_CLASSES;
    case ITEM_READER:
    case ITEM_SETTING:
    case ITEM_QUOTA:
    case ITEM_INTENT:
        return ITEMS_SHARED;
    case ITEM_LIFE:
    case ITEM_TOPOLOGY:
    case ITEM_MIRROR:
    case ITEM_PUBLISHED:
    case ITEM_HOLDER:
    case ITEM_TALLY:
    case ITEM_LINEAGE:
    case ITEM_FORK:
        return ITEMS_PRIVATE;
    default:
        return ITEM_CLASSES;
    }
}

bool topic_has_item(struct slice topic)
{
    return !topic_is_system(topic) && !topic_is_retry(topic) && !topic_is_dead_letter(topic);
}
