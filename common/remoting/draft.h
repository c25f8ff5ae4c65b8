/* Builds remoting requests and reads the fields of responses. Nothing is allocated, so there is
 * nothing to close. Pure; any thread. */
#ifndef COMMON_REMOTING_DRAFT_H
#define COMMON_REMOTING_DRAFT_H

#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/command.h"

enum { DRAFT_NUMBERS_MAX = 12 };

/* A request that is being built. `command` borrows the caller's names and texts, and the digits in
 * `numbers`. So these and the draft must stay where they are until the command has been encoded. */
struct draft {
    struct command command;
    size_t number_count;
    char numbers[DRAFT_NUMBERS_MAX][DECIMAL_SIZE_MAX];
};

/* With a binary header, for a link that numbers its requests. */
void draft_init(struct draft *draft, int32_t code);
/* With a JSON header, as command_init_request() makes it. */
void draft_init_json(struct draft *draft, int32_t code, int32_t opaque);

/* Each adds a field, and asserts that there is room for it. */
void draft_text(struct draft *draft, const char *name, struct slice value);
void draft_number(struct draft *draft, const char *name, int64_t value);
void draft_flag(struct draft *draft, const char *name, bool value);

/* A header field; empty or 0 if it is absent. */
struct slice field_text(const struct command *command, const char *name);
int64_t field_number(const struct command *command, const char *name);

#endif
