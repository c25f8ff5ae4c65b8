#include "broker/core/access/policy.h"

#include "common/base/decimal.h"
#include "common/base/utf8.h"
#include "common/remoting/body_json.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <strings.h>

static const char *const type_names[] = {"*", "Cluster", "Topic", "Group"};
static const char *const action_names[] = {"Pub",    "Sub", "Create", "Update",
                                           "Delete", "Get", "List"};

bool acl_word_equals(struct slice text, const char *word)
{
    return text.size > 0 && text.size == strlen(word) &&
           strncasecmp((const char *)text.data, word, text.size) == 0;
}

const char *resource_type_name(enum resource_type type)
{
    return type_names[type];
}

unsigned acl_action_parse(struct slice text)
{
    for (unsigned i = 0; i < sizeof action_names / sizeof action_names[0]; i++) {
        if (acl_word_equals(text, action_names[i])) {
            return 1U << i;
        }
    }
    return acl_word_equals(text, "All") ? ACL_ALL : 0;
}

const char *acl_action_name(unsigned actions)
{
    ASSERT((actions & ACL_ALL) != 0);
    return action_names[__builtin_ctz(actions)];
}

bool acl_pattern_parse(struct slice text, struct acl_pattern *pattern)
{
    *pattern = (struct acl_pattern){.type = RESOURCE_ANY, .prefix = true};
    const uint8_t *colon = text.size == 0 ? NULL : memchr(text.data, ':', text.size);
    if (colon == NULL) {
        return slice_equals_text(text, "*");
    }
    struct slice type = slice_of(text.data, (size_t)(colon - text.data));
    struct slice name = slice_from(text, type.size + 1);
    for (enum resource_type each = RESOURCE_CLUSTER; each <= RESOURCE_GROUP; each++) {
        pattern->type = acl_word_equals(type, type_names[each]) ? each : pattern->type;
    }
    if (pattern->type == RESOURCE_ANY || name.size == 0 || name.size > NAME_MAX_SIZE) {
        return false;
    }
    pattern->prefix = name.data[name.size - 1] == '*';
    pattern->name = slice_of(name.data, name.size - (pattern->prefix ? 1 : 0));
    // Reject characters that no name has. A Deny entry that can never match would only look like
    // protection.
    for (size_t i = 0; i < pattern->name.size; i++) {
        if (!isgraph(name.data[i]) || name.data[i] == '*' || name.data[i] == ',') {
            return false;
        }
    }
    return true;
}

bool acl_address_parse(struct slice text, uint32_t *address)
{
    struct name copy;
    struct in_addr parsed;
    if (!name_set(&copy, text) || inet_pton(AF_INET, copy.text, &parsed) != 1) {
        return false;
    }
    *address = ntohl(parsed.s_addr);
    return true;
}

bool acl_network_parse(struct slice text, struct acl_network *network)
{
    const uint8_t *slash = text.size == 0 ? NULL : memchr(text.data, '/', text.size);
    size_t size = slash == NULL ? text.size : (size_t)(slash - text.data);
    int64_t bits = 32;
    if (slash != NULL &&
        (!decimal_parse(slice_from(text, size + 1), &bits) || bits < 0 || bits > 32)) {
        return false;
    }
    network->mask = bits == 0 ? 0 : UINT32_MAX << (32 - bits);
    return acl_address_parse(slice_of(text.data, size), &network->address);
}

static bool is_absent(const json_t *value)
{
    return value == NULL || json_is_null(value);
}

/* Decodes a member that must be the word `yes` or the word `no`; an absent one means `no`. Returns
 * false for any other value. */
static bool choice_decode(const json_t *object, const char *name, const char *no, const char *yes,
                          bool *out)
{
    const json_t *value = json_object_get(object, name);
    *out = acl_word_equals(json_as_text(value), yes);
    return *out || is_absent(value) || acl_word_equals(json_as_text(value), no);
}

static const char *entry_decode(const json_t *json, struct arena *arena, struct acl_entry *entry)
{
    const json_t *actions = json_object_get(json, "actions");
    const json_t *networks = json_object_get(json, "sourceIps");
    if (!acl_pattern_parse(arena_copy(arena, json_get_text(json, "resource")), &entry->resource)) {
        return "a resource is *, or Cluster:, Topic: or Group: followed by a name, a prefix* or *";
    }
    bool known = json_array_size(actions) > 0;
    for (size_t i = 0; known && i < json_array_size(actions); i++) {
        unsigned action = acl_action_parse(json_as_text(json_array_get(actions, i)));
        entry->actions |= action;
        known = action != 0;
    }
    if (!known) {
        return "actions are one or more of Pub, Sub, Create, Update, Delete, Get, List and All";
    }
    if (is_absent(json_object_get(json, "decision")) ||
        !choice_decode(json, "decision", "Deny", "Allow", &entry->allow)) {
        return "a decision is Allow or Deny";
    }
    entry->network_count = json_array_size(networks);
    bool valid = (is_absent(networks) || json_is_array(networks)) &&
                 entry->network_count <= ACL_NETWORKS_MAX;
    entry->networks =
        valid ? arena_array(arena, entry->network_count + 1, sizeof *entry->networks) : NULL;
    for (size_t i = 0; valid && i < entry->network_count; i++) {
        valid = acl_network_parse(json_as_text(json_array_get(networks, i)), &entry->networks[i]);
    }
    return valid ? NULL : "sourceIps are at most 64 IPv4 addresses or CIDR blocks";
}

const char *acl_policies_decode(const json_t *policies, struct arena *arena, struct acl_user *user)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(policies); i++) {
        count += json_array_size(json_object_get(json_array_get(policies, i), "entries"));
    }
    if (!json_is_array(policies) || count > ACL_ENTRIES_MAX) {
        return "policies is an array with at most 1024 entries in total";
    }
    user->entries = arena_array(arena, count + 1, sizeof *user->entries);
    for (size_t i = 0; i < json_array_size(policies); i++) {
        const json_t *policy = json_array_get(policies, i);
        const json_t *entries = json_object_get(policy, "entries");
        bool fallback;
        if (!choice_decode(policy, "policyType", "Custom", "Default", &fallback) ||
            json_array_size(entries) == 0) {
            return "a policy has entries, and its policyType is Custom or Default";
        }
        for (size_t k = 0; k < json_array_size(entries); k++) {
            struct acl_entry *entry = &user->entries[user->entry_count++];
            entry->fallback = fallback;
            const char *error = entry_decode(json_array_get(entries, k), arena, entry);
            if (error != NULL) {
                return error;
            }
        }
    }
    return NULL;
}

static bool is_printable(const struct name *name)
{
    struct name masked = *name;
    utf8_mask_controls(masked.text, masked.size);
    return strspn(name->text, " ") < name->size && strcmp(masked.text, name->text) == 0;
}

const char *acl_user_decode(const json_t *record, struct arena *arena, struct acl_user *user)
{
    if (!name_set(&user->name, json_get_text(record, "username")) || !is_printable(&user->name)) {
        return "a user name has 1 to 255 bytes and no control characters";
    }
    if (!name_set(&user->secret, json_get_text(record, "password")) || user->secret.size == 0) {
        return "a password has 1 to 255 bytes";
    }
    if (!choice_decode(record, "userType", "Normal", "Super", &user->super)) {
        return "userType is Normal or Super";
    }
    if (!choice_decode(record, "userStatus", "enable", "disable", &user->disabled)) {
        return "userStatus is enable or disable";
    }
    return acl_policies_decode(json_object_get(record, "policies"), arena, user);
}

/* --- Deciding ----------------------------------------------------------------------------- */

static bool address_matches(const struct acl_entry *entry, uint32_t address)
{
    for (size_t i = 0; i < entry->network_count; i++) {
        if (((address ^ entry->networks[i].address) & entry->networks[i].mask) == 0) {
            return true;
        }
    }
    // An IPv6 client has address 0. It matches every Deny entry, so that connecting over IPv6
    // cannot bypass one.
    return entry->network_count == 0 || (address == 0 && !entry->allow);
}

/* Returns how specifically the entry matches the resource: higher is more specific, and 0 is no
 * match. */
static size_t rank(const struct acl_entry *entry, enum resource_type type, struct slice name)
{
    enum { ANY = 1, PREFIX = 2, EXACT = PREFIX + NAME_MAX_SIZE + 1, CUSTOM = EXACT };
    const struct acl_pattern *pattern = &entry->resource;
    size_t base = entry->fallback ? 0 : CUSTOM;
    if (pattern->type == RESOURCE_ANY) {
        return base + ANY;
    }
    if (pattern->prefix && name.size > pattern->name.size) {
        name.size = pattern->name.size;
    }
    if (pattern->type != type || !slice_equals(name, pattern->name)) {
        return 0;
    }
    return base + (pattern->prefix ? PREFIX + pattern->name.size : EXACT);
}

static bool allows_action(const struct acl_user *user, uint32_t address, unsigned action,
                          enum resource_type type, struct slice name, size_t *best)
{
    bool allow = false;
    *best = 0;
    for (size_t i = 0; i < user->entry_count; i++) {
        const struct acl_entry *entry = &user->entries[i];
        size_t found = (entry->actions & action) != 0 ? rank(entry, type, name) : 0;
        if (found > 0 && found >= *best && address_matches(entry, address)) {
            allow = entry->allow && (found > *best || allow);
            *best = found;
        }
    }
    return allow;
}

bool acl_user_is_limited(const struct acl_user *user, unsigned actions, enum resource_type type,
                         struct slice name)
{
    bool limited = false;
    for (size_t i = 0; i < user->entry_count; i++) {
        const struct acl_entry *entry = &user->entries[i];
        limited |= entry->allow && entry->network_count > 0 && (entry->actions & actions) != 0 &&
                   rank(entry, type, name) > 0;
    }
    return limited;
}

bool acl_user_allows(const struct acl_user *user, uint32_t address, unsigned actions,
                     enum resource_type type, struct slice name)
{
    // A specific Deny of one action outranks a general Allow of an alternative: denying Sub on a
    // topic also stops queries of its messages under a broad Get.
    size_t allowed = 0;
    size_t denied = 0;
    for (unsigned action = 1; action <= actions; action <<= 1) {
        size_t found = 0;
        if ((actions & action) != 0 && allows_action(user, address, action, type, name, &found)) {
            allowed = found > allowed ? found : allowed;
        } else {
            denied = found > denied ? found : denied;
        }
    }
    return user->super || (allowed > 0 && allowed >= denied);
}
