/* The endpoints of the JSON API. Each runs a command of the CLI, with parameters in place of its
 * flags and arguments. Any thread; an endpoint blocks while it waits for the cluster. */
#ifndef BROKER_HTTP_ENDPOINTS_H
#define BROKER_HTTP_ENDPOINTS_H

#include "admin/cli.h"

#include <jansson.h>

enum { ENDPOINT_ARGUMENTS_MAX = 3, ENDPOINT_FLAGS_MAX = 12 };

enum endpoint_kind { ENDPOINT_METADATA, ENDPOINT_MESSAGES, ENDPOINT_ACTION };

struct endpoint {
    const struct cli_command *commands;
    const char *verb;
    enum endpoint_kind kind;
    const char *arguments[ENDPOINT_ARGUMENTS_MAX]; /* Parameter names, in the command's order. */
    const char *flags[ENDPOINT_FLAGS_MAX]; /* Never one that waits, follows or reads a file. */
    const char *forced;                    /* A switch that is always on. */
    const char
        *named_by;  /* If set, `filter` searches this member of the items, and `sort` works. */
    bool needs_all; /* Optional arguments too: without one, it would read standard input. */
    bool streams;   /* The command outputs an object per row. */
};

/* By "NOUN/VERB", or "NOUN" without a verb; NULL if there is none. */
const struct endpoint *endpoint_find(const char *path);

/* `cli` must have a client. Borrows parameters, an object of strings. On CLI_OK, *result is a new
 * object; otherwise the reason went to cli->err. */
enum cli_exit endpoint_run(const struct endpoint *endpoint, struct cli *cli, json_t *parameters,
                           json_t **result);

#endif
