/* The settings that change at run time, as one broker group sees them.
 *
 * Their values are items of the machine, as canonical text: ITEM_GROUP_SETTING for this group and
 * ITEM_SETTING for the cluster. The later of the two wins, and either beats the node's own
 * configuration, which may be reloaded at any time. Loop thread only. */
#ifndef BROKER_CORE_CONFIG_LIVE_SETTINGS_H
#define BROKER_CORE_CONFIG_LIVE_SETTINGS_H

#include "broker/core/config/settings.h"
#include "broker/machine/items/items.h"

#define LIVE_ID(id, ...) LIVE_##id,
enum live_key {
    SETTINGS_TABLE(SETTINGS_IGNORE, SETTINGS_IGNORE, SETTINGS_IGNORE, LIVE_ID, LIVE_ID) LIVE_KEYS
};
#undef LIVE_ID

enum live_source { LIVE_FROM_NODE, LIVE_FROM_CLUSTER, LIVE_FROM_GROUP };

enum { LIVE_TEXT_SIZE = IDENTITY_NAMES_MAX + 1 };

struct live_value {
    enum live_source source; /* LIVE_FROM_NODE: the other fields are empty. */
    int64_t number;          /* In the key's unit; 0 or 1; an enum log_level; or a rule's id. */
    char text[LIVE_TEXT_SIZE];
};

/* Zeroed but for `node`, it has the node's values. */
struct live_settings {
    const struct settings *node; /* Borrowed. */
    uint64_t unread_index;       /* The entry after the last one that a tick has looked at. */
    struct live_value values[LIVE_KEYS];
};

const char *live_key_name(enum live_key key);
/* The feature level from which it can be changed. */
uint32_t live_key_level(enum live_key key);
/* LIVE_KEYS if that key cannot change at run time, or does not exist. */
enum live_key live_key_find(struct slice name);
const char *live_source_name(enum live_source source);

/* Check a value as a file's is checked, and fill the number and the canonical text of *value. */
WARN_UNUSED bool live_value_parse(const struct settings *node, enum live_key key, struct slice text,
                                  struct live_value *value);
/* The key's row of the table. */
const struct config_key *live_key_declaration(const struct settings *node, enum live_key key);
/* Append the values that a key allows. */
void live_value_describe(const struct settings *node, enum live_key key, struct buf *out);

/* The key of the item that holds a group's or the cluster's value. */
struct item_key live_item_key(enum live_key key, enum live_source source);

/* New values of one scope. */
struct live_change {
    enum live_source scope;
    bool named[LIVE_KEYS];
    struct live_value values[LIVE_KEYS]; /* An empty text: remove. */
};

/* Take the values from the machine, as they will be after `change` unless that is NULL. Returns the
 * keys that changed, each as the bit 1 << key. */
uint32_t live_settings_read(struct live_settings *live, const struct machine *machine,
                            const struct live_change *change);

/* Append the effective values of all keys as "key=value" lines. */
void live_settings_print(const struct live_settings *live, struct buf *out);
/* The same as a JSON array of objects; see docs/protocol.md. Unless it is NULL, `annotate` may
 * append members, each after a comma, to the object of a key that can change. */
typedef void live_annotator(const void *context, enum live_key key, struct buf *out);
void live_settings_list(const struct live_settings *live, live_annotator *annotate,
                        const void *context, struct buf *out);

static inline bool live_is_set(const struct live_settings *live, enum live_key key)
{
    return live->values[key].source != LIVE_FROM_NODE;
}

/* The effective values, with the meaning and unit of the same members of struct settings. */
#define LIVE_READER(id, level, reload, type, member, ...)                                          \
    static inline type live_##member(const struct live_settings *live)                             \
    {                                                                                              \
        return live_is_set(live, LIVE_##id) ? (type)live->values[LIVE_##id].number                 \
                                            : live->node->member;                                  \
    }
SETTINGS_TABLE(SETTINGS_IGNORE, SETTINGS_IGNORE, SETTINGS_IGNORE, LIVE_READER, SETTINGS_IGNORE)
#undef LIVE_READER

/* brokerPermission as routePermission limits it. */
int32_t live_route_permission(const struct live_settings *live);
uint64_t live_retention_ms(const struct live_settings *live);
uint32_t live_disk_ratio_forced(const struct live_settings *live);
/* The names of an identity rule. Borrowed. */
struct slice live_tracing_properties(const struct live_settings *live);
enum log_level live_log_level(const struct live_settings *live);

#endif
