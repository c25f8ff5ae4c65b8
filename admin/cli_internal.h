/* Declarations that the CLI's argument parser and its help files share. */
#ifndef ADMIN_CLI_INTERNAL_H
#define ADMIN_CLI_INTERNAL_H

#include "admin/cli.h"

/* The arguments for "%s%s%s" that print a command's name, such as "topic create" or "dev". */
#define COMMAND_ARGS(command)                                                                      \
    (command)->noun, (command)->verb[0] == '\0' ? "" : " ", (command)->verb

enum { COMMAND_NAME_SIZE = 48 }; /* Large enough for the name of any command. */

/* Iterates over all commands in the order of the help. Pass NULL to begin; returns NULL at the
 * end. */
const struct cli_command *cli_command_next(const struct cli_command *previous);

extern const struct cli_flag cli_common_flags[];
extern const struct cli_flag cli_dry_run_flags[];

enum help_page { HELP_OVERVIEW, HELP_ALL, HELP_MQADMIN, HELP_NOUN, HELP_COMMAND };

/* Only the last two pages need `command`. */
void help_print(FILE *out, enum help_page page, const struct cli_command *command);
/* Parts of those pages. */
void help_mqadmin(FILE *out);
void help_examples(FILE *out, const struct cli_command *command);

/* Prints the completions of the last of a command line's words, which lack the program's name. */
void cli_complete(FILE *out, int count, char **words);

struct equivalent {
    const char *theirs;
    const char *ours;    /* The raftmq command; NULL if there is no equivalent. */
    const char *instead; /* If `ours` is NULL, the text that explains why. */
};

/* NULL if mqadmin has no such subcommand. */
const struct equivalent *mqadmin_equivalent(const char *name);
/* Returns the raftmq command for another tool's command, or NULL. `verb` may be NULL. */
const char *phrase_equivalent(const char *noun, const char *verb);

/* These two functions report an unknown command or option, and suggest the closest known one.
 * `verb` may be NULL. */
enum cli_exit help_unknown_command(struct cli *cli, const char *noun, const char *verb);
enum cli_exit help_unknown_option(struct cli *cli, const struct cli_command *command,
                                  const char *word);

#endif
