/* Builds remoting requests and reads the fields of responses. Pure. */
#ifndef BROKER_GRPC_LINKS_DRAFT_H
#define BROKER_GRPC_LINKS_DRAFT_H

#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/command.h"

enum { DRAFT_NUMBERS_MAX = 8 };

/* A remoting request being built. It borrows its texts. */
struct draft {
    struct command command;
    size_t number_count;
    char numbers[DRAFT_NUMBERS_MAX][DECIMAL_SIZE_MAX];
};

void draft_init(struct draft *draft, int32_t code);
void draft_text(struct draft *draft, const char *name, struct slice value);
void draft_number(struct draft *draft, const char *name, int64_t value);
void draft_flag(struct draft *draft, const char *name, bool value);

/* A header field; empty or 0 if it is absent. */
struct slice field_text(const struct command *command, const char *name);
int64_t field_number(const struct command *command, const char *name);

#endif
