/* RocketMQ's plain_acl.yml (ACL 1.0), translated into policies of the same meaning. Pure. */
#ifndef BROKER_CORE_ACCESS_PLAIN_ACL_H
#define BROKER_CORE_ACCESS_PLAIN_ACL_H

#include "broker/core/access/policy.h"

enum { PLAIN_ACL_SIZE_MAX = 4 * 1024 * 1024, PLAIN_ACL_WHY_SIZE = 200 };

/* A zeroed struct is valid and has no accounts. */
struct plain_acl {
    struct arena arena;
    struct map accounts; /* The accounts (struct acl_user) by access key. */
    const struct address_pattern *exempt_from;
    size_t documents; /* The number of non-empty YAML documents that were read. */
    size_t items;     /* The number of accounts, permissions and addresses that were read. */
};

/* Adds the contents of one file. If two accounts have the same access key, the first counts. On
 * failure the caller must discard `acl`, and `why` gives the line and the cause without quoting the
 * file. */
bool plain_acl_add(struct plain_acl *acl, struct slice text, char why[PLAIN_ACL_WHY_SIZE]);

/* Frees an ACL that was allocated with mem_zalloc(). Accepts NULL. */
void plain_acl_free(struct plain_acl *acl);

bool address_patterns_match(const struct address_pattern *patterns, uint32_t address);

#endif
