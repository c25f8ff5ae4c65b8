/* Clients of lite topics. They speak the gateway's requests to any replica: they send, take names
 * from each other, move offsets, and acknowledge most. Once hushed, the first one consumes all. */
#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/message.h"
#include "common/remoting/properties.h"
#include "tests/sim/cluster/sim_absence.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_lite.h"
#include "tests/sim/cluster/sim_nodes.h"

#include <inttypes.h>
#include <stdio.h>

enum { FIELDS_MAX = 12, TEXT_MAX = 96 };

struct call {
    struct sim_client *client;
    const char *broker;
    enum sim_lite_group group;
    size_t count;
    struct raftmq_property fields[FIELDS_MAX];
    char texts[FIELDS_MAX][TEXT_MAX];
};

static void add(struct call *call, const char *name, const char *value)
{
    snprintf(call->texts[call->count], TEXT_MAX, "%s", value);
    call->fields[call->count] = (struct raftmq_property){name, call->texts[call->count]};
    call->count++;
}

static void add_number(struct call *call, const char *name, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    add(call, name, text);
}

/* Sends the fields so far, and those that name the client. NULL unless it succeeded. */
static struct raftmq_response *ask(struct call *call, int32_t code, const char *body)
{
    char address[32];
    struct raftmq_response *response;
    struct raftmq_error error;
    add(call, "topic", SIM_LITE_TOPIC);
    add(call, "consumerGroup", sim_lite_group_name(call->group));
    add(call, "clientId", call->client->host->name);
    sim_client_some_replica(call->client, call->broker, address, sizeof address);
    enum raftmq_status status =
        raftmq_invoke(call->client->raftmq, address, code, call->fields, call->count, body,
                      strlen(body), 0, &response, &error);
    call->count = 0;
    if (status == RAFTMQ_OK && response->code != RESPONSE_SUCCESS) {
        raftmq_response_free(response);
        return NULL;
    }
    return status == RAFTMQ_OK ? response : NULL;
}

static bool tell(struct call *call, int32_t code, const char *body)
{
    struct raftmq_response *response = ask(call, code, body);
    raftmq_response_free(response);
    return response != NULL;
}

static bool prepare(struct call *call)
{
    char body[256];
    add_number(call, "readQueueNums", 1);
    add_number(call, "writeQueueNums", 1);
    add(call, "attributes",
        call->client->plan->think_us / SIM_MS % 2 == 0
            ? "+message.type=LITE"
            : "+message.type=LITE,+lite.topic.expiration=3"); // Seconds here.
    bool done = tell(call, REQUEST_UPDATE_AND_CREATE_TOPIC, "");
    for (int group = 0; done && group < SIM_LITE_GROUPS; group++) {
        snprintf(body, sizeof body,
                 "{\"groupName\":\"%s\",\"retryMaxTimes\":%d,\"attributes\":{\"+lite.bind.topic\":"
                 "\"%s\","
                 "\"+lite.sub.model\":\"%s\"}}",
                 sim_lite_group_name((enum sim_lite_group)group), SIM_LITE_RETRIES, SIM_LITE_TOPIC,
                 group == SIM_LITE_OWNED ? "Exclusive" : "Shared");
        done = tell(call, REQUEST_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, body);
    }
    return done;
}

/* The last names are rare, so that they expire. */
static char draw_name(void)
{
    return (char)('0' + sim_draw(SIM_LOAD, 1 + sim_draw(SIM_LOAD, SIM_LITE_NAMES)));
}

static void send_one(struct call *call)
{
    char properties[32];
    snprintf(properties, sizeof properties, PROPERTY_LITE_TOPIC "\1n%c\2", draw_name());
    add(call, "producerGroup", "LITE");
    add(call, "properties", properties);
    const char *const zeros[] = {"queueId", "sysFlag", "bornTimestamp", "flag"};
    for (size_t i = 0; i < sizeof zeros / sizeof zeros[0]; i++) {
        add_number(call, zeros[i], 0);
    }
    tell(call, REQUEST_SEND_MESSAGE, "a word in a chat");
}

static void change_subscriptions(struct call *call)
{
    char names[16];
    uint64_t action =
        sim_one_in(SIM_LOAD, 4) ? sim_draw(SIM_LOAD, LITE_SYNC_LEAVE + 1) : LITE_SYNC_ADD;
    snprintf(names, sizeof names, action == LITE_SYNC_REPLACE ? "!n%c,!n5" : "!n%c",
             (char)('0' + sim_draw(SIM_LOAD, SIM_LITE_NAMES - (action == LITE_SYNC_REPLACE))));
    add_number(call, "action", action);
    if (sim_one_in(SIM_LOAD, 8)) {
        add(call, "start", sim_one_in(SIM_LOAD, 4) ? "time" : "tail");
        add_number(call, "startValue", sim_draw(SIM_LOAD, 4));
    }
    tell(call, REQUEST_RAFTMQ_LITE_SYNC, names);
}

static void subscribe_to_all(struct call *call)
{
    for (char name[] = "!n0"; name[2] < '0' + SIM_LITE_NAMES; name[2]++) {
        if (!ledger_lite_subscribed(ledger_group(slice_text(call->broker)), call->group,
                                    slice_text(call->client->host->name), slice_text(name))) {
            add_number(call, "action", LITE_SYNC_ADD);
            tell(call, REQUEST_RAFTMQ_LITE_SYNC, name);
        }
    }
}

static void end_delivery(struct call *call, const struct lite_given *given)
{
    static const char *const ways[] = {"suspend", "keepHandle", "undelivered", "plain"};
    char handle[TEXT_MAX];
    snprintf(handle, sizeof handle, "%" PRId64 " %" PRIu64 " 1 999 0 %s 0 %" PRId64, given->offset,
             given->pop_ms, call->broker, given->offset);
    add(call, "extraInfo", handle);
    add(call, "liteTopic", (char[]){'n', (char)given->name.data[1], '\0'});
    if (!sim_hushed() && sim_one_in(SIM_LOAD, 4)) {
        add_number(call, "invisibleTime", sim_draw(SIM_LOAD, 200));
        add(call, ways[sim_draw(SIM_LOAD, 4)], "true");
    }
    tell(call, REQUEST_RAFTMQ_LITE_SETTLE, "");
}

static void receive(struct call *call)
{
    add_number(call, "maxMsgNums", 1 + sim_draw(SIM_LOAD, 8));
    add_number(call, "invisibleTime", call->client->plan->scale * sim_between(SIM_LOAD, 100, 1000));
    add_number(call, "pollTime", sim_draw(SIM_LOAD, 100));
    add_number(call, "attemptId", sim_draw(SIM_LOAD, 8));
    struct raftmq_response *response = ask(call, REQUEST_RAFTMQ_LITE_POP, "");
    struct lite_given given = {.group = call->group,
                               .client = slice_text(call->client->host->name)};
    int64_t pop_ms = 0;
    for (size_t i = 0; response != NULL && i < response->field_count; i++) {
        if (strcmp(response->fields[i].name, "popTime") == 0) {
            decimal_parse(slice_text(response->fields[i].value), &pop_ms);
        }
    }
    struct slice rest =
        response == NULL ? slice_text("") : slice_of(response->body, response->body_size);
    struct message message;
    for (size_t size; rest.size > 0; rest = slice_from(rest, size)) {
        if (message_decode(rest, &message, &size) != STATUS_OK ||
            !properties_find(message.properties, PROPERTY_LITE_TOPIC, &given.name)) {
            sim_violation("lite topics", "%s cannot decode what it got", call->client->host->name);
        }
        given.offset = message.queue_offset;
        given.pop_ms = (uint64_t)pop_ms;
        given.position = (uint64_t)message.physical_offset;
        given.repeats = (uint32_t)message.reconsume_times;
        ledger_lite_given(ledger_group(slice_text(call->broker)), &given);
        if (sim_hushed() || !sim_one_in(SIM_LOAD, 6)) {
            end_delivery(call, &given);
        }
    }
    raftmq_response_free(response);
}

void sim_client_lite(struct sim_client *client)
{
    size_t broker = (size_t)sim_draw(SIM_LOAD, client->plan->groups);
    struct call call = {.client = client,
                        .broker = sim_group_name(broker),
                        .group = (enum sim_lite_group)sim_draw(SIM_LOAD, SIM_LITE_GROUPS)};
    uint64_t step = sim_draw(SIM_LOAD, 8);
    if (sim_hushed() && strcmp(client->host->name, "lite-1") != 0) {
        return;
    }
    if (sim_absence_lasts(client->plan) && (step >= 4 || sim_hushed())) {
        return;
    }
    if ((client->prepared >> broker & 1) == 0) {
        bool done = prepare(&call);
        client->prepared |= (uint32_t)done << broker;
    } else if (sim_hushed()) {
        subscribe_to_all(&call);
        receive(&call);
    } else {
        (step < 2 || sim_absence_lasts(client->plan) ? send_one
         : step < 4                                  ? change_subscriptions
                                                     : receive)(&call);
    }
}
