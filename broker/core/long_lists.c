#include "broker/core/long_lists.h"

#include "broker/core/access/access.h"
#include "broker/core/broker.h"
#include "broker/core/channel/command_copy.h"
#include "broker/core/channel/request_bounds.h"
#include "broker/core/read/read_service.h"
#include "common/remoting/body.h"
#include "common/remoting/decoding/json_shape.h"

#include <stdlib.h>

/* The most JSON values in a list. A request of maximum size from the Java client stays below
 * this. */
enum { LIST_VALUES_MAX = 1024 * 1024 };

struct long_list {
    struct store_job job;
    struct command *copy;
    struct reply_to to;
    struct body parsed;
    enum status status;
};

static void parse(struct store_job *job)
{
    struct long_list *list = CONTAINER_OF(job, struct long_list, job);
    struct json_shape shape = json_shape_of(list->copy->body);
    bool fits = shape.values <= LIST_VALUES_MAX && shape.depth <= REQUEST_DEPTH_MAX &&
                shape.members <= REQUEST_MEMBERS_MAX;
    list->status = fits ? body_parse_ahead(list->copy->body, &list->parsed) : STATUS_BODY_TOO_LARGE;
}

static void free_tree(struct store_job *job)
{
    body_close(&CONTAINER_OF(job, struct long_list, job)->parsed);
}

static void on_freed(struct broker *broker, struct store_job *job, enum status status)
{
    (void)broker;
    if (status != STATUS_OK) {
        free_tree(job);
    }
    free(CONTAINER_OF(job, struct long_list, job));
}

static void on_parsed(struct broker *broker, struct store_job *job, enum status status)
{
    struct long_list *list = CONTAINER_OF(job, struct long_list, job);
    broker->reads->store_reads.parsing = false;
    if (status == STATUS_OK) {
        status = list->status;
    }
    if (status == STATUS_OK) {
        struct body_scope scope;
        body_scope_resume(&scope, list->copy->body, &list->parsed);
        dispatch_held(broker, &list->to, list->copy, clock_monotonic_ms(broker->ports->clock));
        body_scope_end(&scope);
    } else {
        broker_reply_status(broker, &list->to, status,
                            status == STATUS_BODY_TOO_LARGE
                                ? "the list has too many JSON values, members or levels; split it"
                                : NULL);
        free(list->copy);
    }
    *job = (struct store_job){.run = free_tree, .done = on_freed};
    store_reads_submit(broker, job);
}

enum status long_list_admit(struct broker *broker, const struct processor *processor,
                            struct request *request)
{
    if (processor->resource != ON_TOPIC_LIST && processor->resource != ON_GROUP_LIST) {
        return STATUS_BODY_TOO_LARGE;
    }
    request->remark[0] = '\0';
    if (body_scope_is_parsed()) {
        return STATUS_OK;
    }
    // Check only the signature here. The rights are checked once the names in the list are parsed.
    enum status status = access_check(broker, request, processor->actions, ON_STORED, true);
    if (status != STATUS_OK) {
        return status;
    }
    if (broker->reads->store_reads.parsing) {
        return request_fail(request, STATUS_OVERLOADED, "another long list is being read");
    }
    struct long_list *list = mem_alloc(sizeof *list);
    *list = (struct long_list){.job = {.run = parse, .done = on_parsed},
                               .copy = command_copy(request->command),
                               .to = request->to};
    broker->reads->store_reads.parsing = true;
    store_reads_submit(broker, &list->job);
    return STATUS_PENDING;
}
