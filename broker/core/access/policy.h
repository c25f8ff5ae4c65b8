/* A user and its policies, in the model of RocketMQ's ACL 2.0. Pure. */
#ifndef BROKER_CORE_ACCESS_POLICY_H
#define BROKER_CORE_ACCESS_POLICY_H

#include "broker/core/channel/access_rule.h"
#include "common/base/arena.h"
#include "common/base/map.h"

#include <jansson.h>

enum { ACL_ENTRIES_MAX = 1024, ACL_NETWORKS_MAX = 64 };

enum resource_type { RESOURCE_ANY, RESOURCE_CLUSTER, RESOURCE_TOPIC, RESOURCE_GROUP };

struct acl_pattern {
    enum resource_type type;
    bool prefix;
    struct slice name;
};

struct acl_network {
    uint32_t address;
    uint32_t mask;
};

struct acl_entry {
    struct acl_pattern resource;
    unsigned actions;
    bool allow;
    bool fallback;        /* Of the Default policy: counts only if no Custom entry matches. */
    size_t network_count; /* 0: any address. */
    struct acl_network *networks;
};

enum user_source { USER_REPLICATED, USER_CONFIGURED, USER_PLAIN_ACL };

struct acl_user {
    struct map_node node; /* By name. */
    struct name name;
    struct name secret;
    enum user_source source;
    bool super;
    bool disabled;
    size_t entry_count;
    struct acl_entry *entries;
    const struct address_pattern *exempt_from; /* plain_acl.h */
};

/* "Topic:orders*". Borrows from text. */
bool acl_pattern_parse(struct slice text, struct acl_pattern *pattern);
const char *resource_type_name(enum resource_type type);

/* "Pub", in any case; 0 if it is no action. */
unsigned acl_action_parse(struct slice text);
/* Of the lowest bit that is set. */
const char *acl_action_name(unsigned actions);

/* A dotted IPv4 address; false otherwise. */
bool acl_address_parse(struct slice text, uint32_t *address);
/* The same, optionally with /BITS. */
bool acl_network_parse(struct slice text, struct acl_network *network);
bool acl_word_equals(struct slice text, const char *word);

/* Read {username, password, userType, userStatus, policies}, or only an array of policies, into a
 * zeroed user that lives as long as `arena`. They return NULL, or a static sentence. */
const char *acl_user_decode(const json_t *record, struct arena *arena, struct acl_user *user);
const char *acl_policies_decode(const json_t *policies, struct arena *arena, struct acl_user *user);

/* Whether any one of the actions is allowed. The most specific entry decides, and ties deny. */
bool acl_user_allows(const struct acl_user *user, uint32_t address, unsigned actions,
                     enum resource_type type, struct slice name);

#endif
