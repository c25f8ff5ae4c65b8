/* Users and policies across broker groups, each of which replicates its own copy. Failures are
 * reported to the operator. */
#ifndef ADMIN_CLUSTER_USERS_H
#define ADMIN_CLUSTER_USERS_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

enum { SECRET_TEXT_SIZE = 65 };

/* 256 random bits in hexadecimal. */
void secret_generate(char out[SECRET_TEXT_SIZE]);

/* Create a file that only its owner can read. Never overwrites. */
enum cli_exit secret_write(struct cli *cli, const char *path, const char *text);
enum cli_exit credentials_write(struct cli *cli, const char *path, const char *user,
                                const char *secret);

/* One group's users, as a new object by name. Passwords are there for a super user. */
enum cli_exit users_of_group(struct cli *cli, const struct broker_data *group, json_t **users);

/* The users of all groups, or of `only`, as a new array without passwords. Equal copies are merged,
 * and "groups" says where they are. CLI_DEGRADED if groups differ. */
enum cli_exit users_merged(struct cli *cli, const char *only, json_t **users);

/* Order a user's policies and their entries, which groups may have merged in different orders. */
void policies_sort(json_t *policies);

/* Send a change to one group. Borrows body, which may be NULL. */
enum cli_exit users_send(struct cli *cli, const struct broker_data *group, struct command *request,
                         const json_t *body);

/* Send it to all groups, or to `only`, and print each result. A dry run prints none. */
enum cli_exit users_change(struct cli *cli, const char *only, struct command *request,
                           const json_t *body);

#endif
