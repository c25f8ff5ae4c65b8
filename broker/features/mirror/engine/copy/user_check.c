#include "broker/features/mirror/engine/copy/user_check.h"

#include <strings.h>

/* Compares the member `key` of two objects. It ignores case and uses `usual` for a missing value,
 * because each side has its own spelling and omits defaults. */
static bool words_agree(const json_t *one, const json_t *other, const char *key, const char *usual)
{
    const char *a = json_string_value(json_object_get(one, key));
    const char *b = json_string_value(json_object_get(other, key));
    return strcasecmp(a == NULL || *a == '\0' ? usual : a, b == NULL || *b == '\0' ? usual : b) ==
           0;
}

static bool lists_agree(const json_t *one, const json_t *other, const char *key)
{
    const json_t *a = json_object_get(one, key);
    const json_t *b = json_object_get(other, key);
    return json_array_size(a) + json_array_size(b) == 0 || json_equal(a, b);
}

static bool has_entry(const json_t *user, const json_t *policy, const json_t *entry)
{
    size_t i;
    size_t k;
    json_t *own_policy;
    json_t *own;
    json_array_foreach(json_object_get(user, "policies"), i, own_policy)
    {
        bool same_type = words_agree(policy, own_policy, "policyType", "Custom");
        json_array_foreach(same_type ? json_object_get(own_policy, "entries") : NULL, k, own)
        {
            if (words_agree(entry, own, "resource", "") &&
                words_agree(entry, own, "decision", "Allow") &&
                lists_agree(entry, own, "actions") && lists_agree(entry, own, "sourceIps")) {
                return true;
            }
        }
    }
    return false;
}

static bool has_entries_of(const json_t *user, const json_t *other)
{
    size_t i;
    size_t k;
    json_t *policy;
    json_t *entry;
    json_array_foreach(json_object_get(other, "policies"), i, policy)
    {
        json_array_foreach(json_object_get(policy, "entries"), k, entry)
        {
            if (!has_entry(user, policy, entry)) {
                return false;
            }
        }
    }
    return true;
}

bool user_is_served(const json_t *wanted, const json_t *here)
{
    const json_t *password = json_object_get(here, "password");
    return here != NULL &&
           (password == NULL || json_equal(password, json_object_get(wanted, "password"))) &&
           words_agree(wanted, here, "userType", "Normal") &&
           words_agree(wanted, here, "userStatus", "enable") && has_entries_of(here, wanted) &&
           has_entries_of(wanted, here);
}
