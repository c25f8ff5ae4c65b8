#include "admin/migrate/apache_policies.h"

#include "admin/format/output.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <strings.h>

static const char *const actions[] = {"Pub", "Sub", "Create", "Update", "Delete", "Get", "List"};

static unsigned actions_of(const json_t *entry)
{
    const json_t *names = json_object_get(entry, "actions");
    unsigned bits = 0;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        for (size_t k = 0; name != NULL && k < OUTPUT_COUNT(actions); k++) {
            bits |= strcasecmp(name, actions[k]) == 0 || strcasecmp(name, "All") == 0 ? 1U << k : 0;
        }
    }
    return bits;
}

static bool denies(const json_t *entry)
{
    return strcasecmp(json_member_word(entry, "decision"), "Deny") == 0;
}

/* A range of IPv4 addresses, from `first` to `last` inclusive. */
struct network {
    uint32_t first;
    uint32_t last;
};

/* A policy entry without source addresses counts as one network that covers all addresses. */
static size_t network_count(const json_t *entry)
{
    size_t count = json_array_size(json_object_get(entry, "sourceIps"));
    return count > 0 ? count : 1;
}

static struct network network_of(const json_t *entry, size_t index)
{
    const char *given =
        json_string_value(json_array_get(json_object_get(entry, "sourceIps"), index));
    char text[32];
    struct in_addr address;
    snprintf(text, sizeof text, "%s", given == NULL ? "" : given);
    char *slash = strchr(text, '/');
    unsigned long bits = slash == NULL ? 32 : strtoul(slash + 1, NULL, 10);
    text[slash == NULL ? strlen(text) : (size_t)(slash - text)] = '\0';
    if (inet_pton(AF_INET, text, &address) != 1 || bits == 0 || bits > 32) {
        return (struct network){0, UINT32_MAX};
    }
    uint32_t mask = UINT32_MAX << (32 - bits);
    return (struct network){ntohl(address.s_addr) & mask, ntohl(address.s_addr) | ~mask};
}

enum overlap { OVERLAP_NONE, OVERLAP_SOME, OVERLAP_ALL };

/* Tells whether the Deny entry covers none, some or all of the Allow entry's source addresses. */
static enum overlap overlap_of(const json_t *allow, const json_t *deny)
{
    bool any = false;
    bool all = true;
    for (size_t i = 0; i < network_count(allow); i++) {
        const struct network allowed = network_of(allow, i);
        bool covered = false;
        for (size_t k = 0; k < network_count(deny); k++) {
            const struct network denied = network_of(deny, k);
            any = any || (denied.first <= allowed.last && allowed.first <= denied.last);
            covered = covered || (denied.first <= allowed.first && allowed.last <= denied.last);
        }
        all = all && covered;
    }
    return all ? OVERLAP_ALL : any ? OVERLAP_SOME : OVERLAP_NONE;
}

/* Returns, as bits, the actions of the Deny entries for the same resource as `allow` whose
 * addresses overlap its own to the degree `overlap`. */
static unsigned denied_actions(const json_t *entries, const json_t *allow, enum overlap overlap)
{
    unsigned bits = 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *other = json_array_get(entries, i);
        if (denies(other) &&
            json_equal(json_object_get(other, "resource"), json_object_get(allow, "resource")) &&
            overlap_of(allow, other) == overlap) {
            bits |= actions_of(other);
        }
    }
    return bits;
}

static void add_entry(json_t *out, const json_t *entries, const json_t *entry,
                      const char **conflict)
{
    unsigned kept =
        actions_of(entry) & ~(denies(entry) ? 0 : denied_actions(entries, entry, OVERLAP_ALL));
    if (!denies(entry) && (kept & denied_actions(entries, entry, OVERLAP_SOME)) != 0) {
        *conflict = json_member_word(entry, "resource");
    }
    json_t *copy = json_deep_copy(entry);
    if (kept != actions_of(entry)) {
        json_t *names = json_array();
        for (size_t k = 0; k < OUTPUT_COUNT(actions); k++) {
            if ((kept >> k & 1) != 0) {
                json_array_append_new(names, json_string(actions[k]));
            }
        }
        json_object_set_new(copy, "actions", names);
    }
    if (kept != 0 || kept == actions_of(entry)) {
        json_array_append(out, copy);
    }
    json_decref(copy);
}

json_t *apache_policies(const json_t *policies, const char **conflict)
{
    json_t *result = json_array();
    *conflict = NULL;
    for (size_t i = 0; i < json_array_size(policies); i++) {
        const json_t *policy = json_array_get(policies, i);
        const json_t *entries = json_object_get(policy, "entries");
        json_t *kept = json_array();
        for (size_t k = 0; k < json_array_size(entries); k++) {
            add_entry(kept, entries, json_array_get(entries, k), conflict);
        }
        if (json_array_size(kept) > 0) {
            json_array_append_new(result, json_pack("{s:O*, s:O}", "policyType",
                                                    json_object_get(policy, "policyType"),
                                                    "entries", kept));
        }
        json_decref(kept);
    }
    return result;
}
