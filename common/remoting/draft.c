#include "common/remoting/draft.h"

void draft_init(struct draft *draft, int32_t code)
{
    draft_init_json(draft, code, 0);
    draft->command.serialize_type = SERIALIZE_BINARY;
}

void draft_init_json(struct draft *draft, int32_t code, int32_t opaque)
{
    command_init_request(&draft->command, code, opaque);
    draft->number_count = 0;
}

void draft_text(struct draft *draft, const char *name, struct slice value)
{
    command_add(&draft->command, name, value);
}

void draft_number(struct draft *draft, const char *name, int64_t value)
{
    ASSERT(draft->number_count < DRAFT_NUMBERS_MAX);
    char *text = draft->numbers[draft->number_count++];
    draft_text(draft, name, slice_of(text, decimal_format(value, text)));
}

void draft_flag(struct draft *draft, const char *name, bool value)
{
    draft_text(draft, name, slice_text(value ? "true" : "false"));
}

struct slice field_text(const struct command *command, const char *name)
{
    struct slice value;
    return command_find(command, name, &value) ? value : slice_text("");
}

int64_t field_number(const struct command *command, const char *name)
{
    int64_t value = 0;
    return decimal_parse(field_text(command, name), &value) ? value : 0;
}
