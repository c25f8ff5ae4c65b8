#include "broker/core/metadata/route_replies.h"

#include "broker/core/broker.h"
#include "broker/core/metadata/metadata_service.h"
#include "broker/core/metadata/route_changes.h"

#include <stdlib.h>

struct route_reply {
    struct list link;
    struct reply_to to;
    uint64_t end; /* The response waits until the route changes below this number are registered. */
    uint64_t deadline_ms; /* Monotonic time at which the response is sent in any case. */
};

void route_replies_init(struct route_replies *replies)
{
    list_init(&replies->waiting);
}

void route_replies_close(struct route_replies *replies)
{
    LIST_FOREACH(at, &replies->waiting)
    {
        free(CONTAINER_OF(at, struct route_reply, link));
    }
}

static bool is_worth_waiting(const struct broker *broker, uint64_t end)
{
    return broker_leads(broker) && !broker->stopping &&
           broker->ports->is_registering(broker->ports->context, end);
}

static void respond(struct broker *broker, const struct reply_to *to, enum status status)
{
    reply_with_status(broker, &(struct waiter){.to = *to}, NULL,
                      &(struct operation_result){.status = status});
}

void route_replies_add(struct broker *broker, const struct reply_to *to, enum status status)
{
    struct route_replies *replies = &broker->metadata->route_replies;
    uint64_t end = broker->route_changes->next;
    if (status != STATUS_OK || replies->count == ROUTE_REPLIES_MAX ||
        !is_worth_waiting(broker, end)) {
        respond(broker, to, status);
        return;
    }
    struct route_reply *reply = mem_alloc(sizeof *reply);
    *reply = (struct route_reply){
        .to = *to,
        .end = end,
        .deadline_ms = clock_monotonic_ms(broker->ports->clock) + ROUTE_REPLY_WAIT_MS,
    };
    list_append(&replies->waiting, &reply->link);
    replies->count++;
}

void route_replies_turn(struct broker *broker)
{
    LIST_FOREACH(at, &broker->metadata->route_replies.waiting)
    {
        struct route_reply *reply = CONTAINER_OF(at, struct route_reply, link);
        if (clock_monotonic_ms(broker->ports->clock) < reply->deadline_ms &&
            is_worth_waiting(broker, reply->end)) {
            return;
        }
        list_remove(at);
        broker->metadata->route_replies.count--;
        respond(broker, &reply->to, STATUS_OK);
        free(reply);
    }
}
