#include "tests/sim/cluster/sim_idempotent.h"

#include "broker/machine/queues/idempotent_keys.h"
#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/properties.h"
#include "common/remoting/sends/idempotent.h"
#include "tests/sim/cluster/sim_nodes.h"

#include <inttypes.h>
#include <stdio.h>

#define TOPIC "once"

enum { KEYS = 12, COPIES_MAX = 4096, SECOND_MS = 1000 };
enum stage { STAGE_RELEASE, STAGE_JOIN, STAGE_OPEN, STAGE_CLOSE, STAGES };

struct copy {
    const struct ledger_group *group;
    uint64_t position;
    uint64_t until_ms; /* By that group's log. */
};

static struct {
    uint64_t step;       /* Each stage has one for each group. */
    uint64_t homes;      /* A bit for each group. */
    uint64_t open_joins; /* Requests that may still arrive. The homes then stay as they are. */
    int64_t stamps[LEDGER_GROUPS_MAX];
    uint64_t windows_ms[LEDGER_GROUPS_MAX];
    size_t counts[KEYS];
    struct copy copies[KEYS][COPIES_MAX];
} once;

void sim_idempotent_reset(void)
{
    memset(&once, 0, sizeof once);
}

/* ---- The log ---- */

void sim_idempotent_topic_put(const struct ledger_group *group, struct slice topic,
                              struct slice attributes)
{
    if (slice_equals_text(topic, TOPIC)) {
        const struct idempotence now = idempotence_of(attributes);
        once.stamps[group - ledger_group_at(0)] = homes_stamp(now.homes);
        once.windows_ms[group - ledger_group_at(0)] = (uint64_t)now.window_s * SECOND_MS;
    }
}

bool sim_idempotent_drops(const struct ledger_group *group, const struct message *message,
                          uint64_t position)
{
    struct slice text;
    int64_t key = 0;
    if (!slice_equals_text(message->topic, TOPIC)) {
        return false;
    }
    if (!properties_find(message->properties, PROPERTY_STORED_KEY, &text) ||
        !decimal_parse(text, &key)) {
        sim_violation("idempotence", "%s logs a message without its key", group->name.text);
    }
    const uint64_t window_ms = once.windows_ms[group - ledger_group_at(0)];
    if (window_ms == 0 || message->queue_offset != once.stamps[group - ledger_group_at(0)]) {
        return true;
    }
    const struct copy *last =
        once.counts[key] == 0 ? NULL : &once.copies[key][once.counts[key] - 1];
    if (last != NULL && last->until_ms > last->group->clock_ms) {
        if (last->group != group) {
            sim_violation("idempotence", "%s stores key %" PRId64 ", which %s still holds",
                          group->name.text, key, last->group->name.text);
        }
        ledger_counts()->keys_repeated++;
        return true;
    }
    ledger_counts()->keys_moved += last != NULL && last->group != group;
    ASSERT(once.counts[key] < COPIES_MAX);
    once.copies[key][once.counts[key]++] =
        (struct copy){group, position, group->clock_ms + window_ms};
    return false;
}

/* ---- The operator ---- */

static enum stage stage_of(const struct sim_plan *plan)
{
    return (enum stage)(once.step / plan->groups % STAGES);
}

static void describe_stage(const struct sim_plan *plan, char *text, size_t size)
{
    const enum stage stage = stage_of(plan);
    if (stage == STAGE_RELEASE || stage == STAGE_CLOSE) {
        (void)snprintf(text, size, "-" ATTRIBUTE_KEY_WINDOW "%s",
                       stage == STAGE_RELEASE ? ",-" ATTRIBUTE_HOMES : "");
        return;
    }
    size_t used = 0;
    for (size_t i = 0; i < plan->groups; i++) {
        if ((once.homes >> i & 1) != 0) {
            used += (size_t)snprintf(text + used, size - used, "%s%s",
                                     used == 0 ? "+" ATTRIBUTE_HOMES "=" : ";", sim_group_name(i));
        }
    }
    if (stage == STAGE_OPEN) {
        (void)snprintf(text + used, size - used, ",+" ATTRIBUTE_KEY_WINDOW "=%" PRIu64,
                       (1 + sim_draw(SIM_LOAD, 2)) * plan->scale);
    }
}

/* Any client may take the next step, so requests are repeated and come late. */
static bool take_step(struct sim_client *client)
{
    const struct sim_plan *plan = client->plan;
    const uint64_t step = once.step;
    const bool joins = stage_of(plan) == STAGE_JOIN;
    char address[32];
    char changes[256];
    struct raftmq_response *response;
    struct raftmq_error error;
    if (step % ((uint64_t)plan->groups * STAGES) == 0 && once.open_joins == 0) {
        once.homes = 1 + sim_draw(SIM_LOAD, (UINT64_C(1) << plan->groups) - 1);
    }
    describe_stage(plan, changes, sizeof changes);
    once.open_joins += joins;
    sim_client_some_replica(client, sim_group_name(step % plan->groups), address, sizeof address);
    const struct raftmq_property fields[] = {{"topic", TOPIC},
                                             {"readQueueNums", "2"},
                                             {"writeQueueNums", "2"},
                                             {"attributes", changes},
                                             {FIELD_HOMES_AGREED, "true"}};
    if (raftmq_invoke(client->raftmq, address, REQUEST_UPDATE_AND_CREATE_TOPIC, fields,
                      joins ? 5 : 4, NULL, 0, 0, &response, &error) != RAFTMQ_OK) {
        return false;
    }
    const int32_t code = response->code;
    raftmq_response_free(response);
    once.open_joins -= joins && (code == RESPONSE_SUCCESS || code == RESPONSE_SYSTEM_BUSY ||
                                 code == status_response_code(STATUS_INVALID_ARGUMENT));
    once.step += code == RESPONSE_SUCCESS && once.step == step;
    return code == RESPONSE_SUCCESS;
}

static bool is_open(const struct sim_plan *plan)
{
    return stage_of(plan) == STAGE_CLOSE && once.step % plan->groups == 0;
}

/* ---- Producers ---- */

static void check_success(const struct raftmq_response *response, const char *group, uint64_t key)
{
    struct host host;
    int64_t position = -1;
    for (size_t i = 0; i < response->field_count; i++) {
        const struct raftmq_property *field = &response->fields[i];
        group = strcmp(field->name, FIELD_HOME) == 0 ? field->value : group;
        if (strcmp(field->name, "msgId") == 0) {
            ASSERT(offset_message_id_parse(slice_text(field->value), &host, &position) ==
                   STATUS_OK);
        }
    }
    for (const struct copy *copy = once.copies[key]; copy < once.copies[key] + once.counts[key];
         copy++) {
        if (copy->position == (uint64_t)position && strcmp(copy->group->name.text, group) == 0) {
            return;
        }
    }
    sim_violation("idempotence",
                  "key %" PRIu64 " was acknowledged at %" PRId64 " of %s, where "
                  "it is not stored",
                  key, position, group);
}

void sim_client_send_keyed(struct sim_client *client, uint64_t id)
{
    for (bool goes_on = !is_open(client->plan) || sim_one_in(SIM_LOAD, 40); goes_on;) {
        goes_on = take_step(client) && !is_open(client->plan);
    }
    const char *group = sim_group_name((size_t)sim_draw(SIM_LOAD, client->plan->groups));
    const uint64_t key = sim_draw(SIM_LOAD, KEYS);
    char address[32];
    char properties[64];
    struct raftmq_response *response;
    struct raftmq_error error;
    (void)snprintf(properties, sizeof properties, PROPERTY_IDEMPOTENCY_KEY "\001%" PRIu64, key);
    const struct raftmq_property fields[] = {{"a", "P"}, {"b", TOPIC}, {"e", "0"},       {"f", "0"},
                                             {"g", "1"}, {"h", "0"},   {"i", properties}};
    sim_client_some_replica(client, group, address, sizeof address);
    if (raftmq_invoke(client->raftmq, address, REQUEST_SEND_MESSAGE_V2, fields,
                      sizeof fields / sizeof fields[0], &id, sizeof id, 0, &response,
                      &error) == RAFTMQ_OK) {
        if (response->code == RESPONSE_SUCCESS) {
            check_success(response, group, key);
        }
        raftmq_response_free(response);
    }
}
