#include "broker/core/channel/message_filter.h"

#include "broker/machine/consumers/trails.h"

#include <stdio.h>
#include <stdlib.h>

bool expression_is_tags(struct slice type)
{
    return type.size == 0 || slice_equals_text(type, "TAG");
}

static enum status fail(struct sql_trouble *trouble, enum status status, const char *why)
{
    snprintf(trouble->text, sizeof trouble->text, "%s", why);
    return status;
}

static enum status compile(struct message_filter *filter, struct slice type,
                           struct slice expression, struct sql_trouble *trouble)
{
    if (expression.size > EXPRESSION_SIZE_MAX) {
        snprintf(trouble->text, sizeof trouble->text, "the expression is longer than %d bytes",
                 EXPRESSION_SIZE_MAX);
        return STATUS_SUBSCRIPTION_MALFORMED;
    }
    if (expression_is_tags(type)) {
        return tag_filter_parse(expression, &filter->tags) == STATUS_OK
                   ? STATUS_OK
                   : fail(trouble, STATUS_SUBSCRIPTION_MALFORMED,
                          "the expression names no tag, or too many");
    }
    if (!slice_equals_text(type, "SQL92")) {
        return fail(trouble, STATUS_SUBSCRIPTION_MALFORMED,
                    "the type of the expression is neither TAG nor SQL92");
    }
    if (filter->filters->sql_size > SQL_FILTERS_SIZE_MAX) {
        return fail(trouble, STATUS_OVERLOADED, "too many SQL92 expressions are in use here");
    }
    enum status status = sql_filter_compile(expression, &filter->sql, trouble);
    if (status == STATUS_OK) {
        filter->tags.all = true;
        filter->filters->sql_size += sql_filter_size(filter->sql);
    }
    return status;
}

/* Gives the same tags the same text, which is never longer than the consumer's own. */
static void respell(struct message_filter *filter)
{
    const struct tag_filter *tags = &filter->tags;
    char *end = filter->expression;
    for (uint32_t i = 0; i < tags->count; i++) {
        if (memchr(tags->tags[i].data, '|', tags->tags[i].size) != NULL) {
            return; // Without its spaces, it could be split elsewhere.
        }
    }
    // Stock clients take a star with anything around it for a tag, and drop every message.
    bool odd_star = strchr(end, '*') != NULL && end[1] != '\0';
    for (uint32_t i = 0; i < tags->count; i++) {
        end = mempcpy(end, "||", i == 0 ? 0 : 2);
        end = mempcpy(end, tags->tags[i].data, tags->tags[i].size);
    }
    end = mempcpy(end, "*", tags->all ? 1 : 0);
    *end = '\0';
    if (odd_star && strcmp(filter->expression, "*") == 0) {
        filter->expression[0] = '\0';
    }
}

enum status message_filter_new(struct message_filters *filters, struct slice type,
                               struct slice expression, struct message_filter **filter,
                               struct sql_trouble *trouble)
{
    struct slice text = expression.size == 0 ? slice_text("*") : expression;
    size_t size = text.size <= FILTER_TEXT_MAX ? text.size : 0;
    struct message_filter *made = mem_zalloc(sizeof *made + size + 1);
    memcpy(made->expression, text.data, size);
    made->filters = filters;
    made->holders = 1;
    enum status status = compile(made, type, expression, trouble);
    *filter = made;
    if (status != STATUS_OK) {
        message_filter_release(made);
        *filter = NULL;
    } else if (made->sql == NULL && size > 0) {
        respell(made);
    }
    return status;
}

struct message_filter *message_filter_hold(struct message_filter *filter)
{
    filter->holders++;
    return filter;
}

void message_filter_release(struct message_filter *filter)
{
    if (filter == NULL || --filter->holders > 0) {
        return;
    }
    if (filter->sql != NULL) {
        filter->filters->sql_size -= sql_filter_size(filter->sql);
    }
    tag_filter_close(&filter->tags);
    sql_filter_free(filter->sql);
    free(filter);
}
