/* What the files of the command line's frame share. */
#ifndef ADMIN_CLI_INTERNAL_H
#define ADMIN_CLI_INTERNAL_H

#include "admin/cli.h"

/* For "%s%s%s": "topic create", or "dev". */
#define COMMAND_ARGS(command)                                                                      \
    (command)->noun, (command)->verb[0] == '\0' ? "" : " ", (command)->verb

enum { COMMAND_NAME_SIZE = 48 }; /* Holds that of any command. */

/* All commands in the order of the help; NULL begins and ends. */
const struct cli_command *cli_command_next(const struct cli_command *previous);

extern const struct cli_flag cli_common_flags[];
extern const struct cli_flag cli_dry_run_flags[];

/* The first screen, by task. */
void help_overview(FILE *out);
void help_all(FILE *out);
void help_mqadmin(FILE *out);
void help_noun(FILE *out, const char *noun);
void help_command(FILE *out, const struct cli_command *command);
void help_examples(FILE *out, const struct cli_command *command);

struct equivalent {
    const char *theirs;
    const char *ours;    /* NULL if there is none; */
    const char *instead; /* then this says why. */
};

/* NULL if mqadmin has no such subcommand. */
const struct equivalent *mqadmin_equivalent(const char *name);
/* Our command for the words of another tool, or NULL. `verb` may be NULL. */
const char *phrase_equivalent(const char *noun, const char *verb);

/* These report what does not exist, with the closest thing that does. `verb` may be NULL. */
enum cli_exit help_unknown_command(struct cli *cli, const char *noun, const char *verb);
enum cli_exit help_unknown_option(struct cli *cli, const struct cli_command *command,
                                  const char *word);

#endif
