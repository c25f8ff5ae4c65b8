#include "tests/sim/cluster/sim_lmq.h"

#include "common/base/crc32c.h"
#include "common/base/decimal.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/codes.h"
#include "common/remoting/message.h"
#include "common/remoting/properties.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/os/sim_thread.h"

#include <inttypes.h>
#include <stdio.h>

enum { LMQS = 3, AUDIT_TRIES = 300 };

static const char *const names[LMQS] = {LMQ_PREFIX "inbox-17", LMQ_PREFIX "inbox-170",
                                        LMQ_PREFIX "alerts"};

struct dispatched {
    uint64_t position;
    uint64_t body_crc;
};

static struct {
    const struct sim_plan *plan;
    struct buf items[LEDGER_GROUPS_MAX][LMQS]; /* In log order. */
    struct sim_lmq_counts counts;
} lmqs;

void sim_lmq_open(const struct sim_plan *plan)
{
    memset(&lmqs, 0, sizeof lmqs);
    lmqs.plan = plan;
}

struct sim_lmq_counts sim_lmq_close(void)
{
    for (size_t group = 0; group < LEDGER_GROUPS_MAX; group++) {
        for (size_t i = 0; i < LMQS; i++) {
            buf_close(&lmqs.items[group][i]);
        }
    }
    return lmqs.counts;
}

/* ---- The ledger ---- */

static struct buf *items_of(const struct ledger_group *group, size_t lmq)
{
    size_t place = 0;
    while (ledger_group_at(place) != group) {
        place++;
    }
    return &lmqs.items[place][lmq];
}

static size_t count_of(const struct ledger_group *group, size_t lmq)
{
    return items_of(group, lmq)->size / sizeof(struct dispatched);
}

static bool keeps_all(const struct ledger_group *group)
{
    // With an archive, messages expire by their age before the log is cut.
    bool expires = lmqs.plan->archive && lmqs.plan->retention_ms != 0;
    return !lmqs.plan->history && !expires && group->cut_position == 0;
}

bool ledger_lmq_is_meant(const struct operation *operation)
{
    return operation_is_lite(operation->type) &&
           slice_starts_with(operation->lite.names, LMQ_PREFIX);
}

bool ledger_lmq_used(const struct ledger_group *group)
{
    size_t count = 0;
    for (size_t i = 0; i < LMQS; i++) {
        count += count_of(group, i);
    }
    return count > 0;
}

void ledger_lmq_stored(const struct ledger_group *group, const struct operation_lite *lite,
                       uint64_t position)
{
    struct message message;
    size_t size;
    ASSERT(message_decode(lite->message, &message, &size) == STATUS_OK);
    const struct dispatched item = {position, crc32c(0, message.body.data, message.body.size)};
    struct slice rest = lite->names;
    for (struct slice name; lite_list_next(&rest, &name);) {
        for (size_t i = 0; i < LMQS; i++) {
            if (slice_equals_text(name, names[i])) {
                buf_put(items_of(group, i), &item, sizeof item);
                lmqs.counts.dispatched++;
            }
        }
    }
}

/* ---- Readers ---- */

static int64_t number_of(const struct raftmq_response *response, const char *name)
{
    int64_t number = -1;
    for (size_t i = 0; i < response->field_count; i++) {
        if (strcmp(response->fields[i].name, name) == 0) {
            ASSERT(decimal_parse(slice_text(response->fields[i].value), &number));
        }
    }
    return number;
}

static void check_messages(const struct ledger_group *group, size_t lmq, size_t offset,
                           struct slice rest)
{
    const struct dispatched *items = (const void *)items_of(group, lmq)->data;
    const size_t count = count_of(group, lmq);
    const bool exact = keeps_all(group);
    size_t at = exact ? offset : 0;
    for (size_t size = 0; rest.size > 0; rest = slice_from(rest, size), at++) {
        struct message message;
        if (message_decode(rest, &message, &size) != STATUS_OK) {
            sim_violation("LMQs", "a pull of %s at %s cannot be decoded", names[lmq],
                          group->name.text);
        }
        const uint64_t position = (uint64_t)message.physical_offset;
        while (!exact && at < count && items[at].position < position) {
            at++;
        }
        if (at >= count || items[at].position != position ||
            items[at].body_crc != crc32c(0, message.body.data, message.body.size)) {
            sim_violation("LMQs",
                          "a pull of %s at %s from offset %zu gives the message at %" PRIu64
                          ", which the log does not put there",
                          names[lmq], group->name.text, offset, position);
        }
        lmqs.counts.read++;
    }
}

/* Returns the offset to go on from, or -1 if the pull has not told it. */
static int64_t pull(struct raftmq_client *client, const struct ledger_group *group,
                    const char *address, size_t lmq, size_t offset)
{
    char from[24];
    struct raftmq_response *response;
    struct raftmq_error error;
    (void)snprintf(from, sizeof from, "%zu", offset);
    const struct raftmq_property fields[] = {
        {"consumerGroup", "INBOXES"}, {"topic", names[lmq]}, {"queueId", "0"},
        {"queueOffset", from},        {"maxMsgNums", "8"},   {"sysFlag", "4"},
        {"commitOffset", "0"},        {"subscription", "*"}, {"suspendTimeoutMillis", "0"},
        {"subVersion", "0"},
    };
    const bool stored = offset < count_of(group, lmq);
    if (raftmq_invoke(client, address, REQUEST_PULL_MESSAGE, fields,
                      sizeof fields / sizeof fields[0], NULL, 0, 0, &response,
                      &error) != RAFTMQ_OK) {
        return -1;
    }
    const bool moved = response->code == RESPONSE_PULL_OFFSET_MOVED;
    if (moved && stored && keeps_all(group)) {
        sim_violation("LMQs", "%s at %s denies offset %zu, which the log has", names[lmq],
                      group->name.text, offset);
    }
    int64_t next = -1;
    if (response->code == RESPONSE_SUCCESS) {
        check_messages(group, lmq, offset, slice_of(response->body, response->body_size));
        next = number_of(response, "nextBeginOffset");
    }
    raftmq_response_free(response);
    return next;
}

void sim_lmq_audit(struct raftmq_client *client, const struct ledger_group *group,
                   const char *address)
{
    for (size_t lmq = 0; lmq < LMQS; lmq++) {
        int tries = 0;
        for (size_t offset = 0; keeps_all(group) && offset < count_of(group, lmq);) {
            const int64_t next = pull(client, group, address, lmq, offset);
            if (next > (int64_t)offset) {
                offset = (size_t)next;
            } else if (++tries < AUDIT_TRIES) {
                sim_sleep(UINT64_C(100) * SIM_MS);
            } else {
                sim_violation("LMQs", "%s does not give offset %zu of %s", address, offset,
                              names[lmq]);
            }
        }
    }
}

/* ---- Clients ---- */

static void dispatch(struct sim_client *client, const struct ledger_group *group,
                     const char *address, uint64_t id, struct slice body)
{
    char properties[128];
    char queue[12];
    struct raftmq_response *response;
    struct raftmq_error error;
    const size_t first = (size_t)sim_draw(SIM_LOAD, LMQS);
    const bool both = sim_one_in(SIM_LOAD, 3);
    (void)snprintf(properties, sizeof properties, PROPERTY_MULTI_DISPATCH "\1%s%s%s\2",
                   names[first], both ? "," : "", both ? names[(first + 1) % LMQS] : "");
    (void)snprintf(queue, sizeof queue, "%" PRIu64, sim_draw(SIM_LOAD, client->plan->queues));
    const struct raftmq_property fields[] = {
        {"producerGroup", "PLAIN"},
        {"topic", "plain"},
        {"queueId", queue},
        {"properties", properties},
        {"sysFlag", "0"},
        {"bornTimestamp", "0"},
        {"flag", "0"},
    };
    if (raftmq_invoke(client->raftmq, address, REQUEST_SEND_MESSAGE, fields,
                      sizeof fields / sizeof fields[0], body.data, body.size, 0, &response,
                      &error) != RAFTMQ_OK) {
        return;
    }
    if (response->code == RESPONSE_SUCCESS) {
        ledger_acknowledged(ledger_group(name_slice(&group->name)), slice_text("plain"),
                            (int32_t)number_of(response, "queueId"),
                            number_of(response, "queueOffset"), id, 1);
    }
    raftmq_response_free(response);
}

void sim_client_lmq(struct sim_client *client, uint64_t id, struct slice body)
{
    char address[32];
    const char *broker = sim_group_name((size_t)sim_draw(SIM_LOAD, client->plan->groups));
    const struct ledger_group *group = ledger_group(slice_text(broker));
    sim_client_some_replica(client, broker, address, sizeof address);
    if (sim_one_in(SIM_LOAD, 3)) {
        const size_t lmq = (size_t)sim_draw(SIM_LOAD, LMQS);
        (void)pull(client->raftmq, group, address, lmq,
                   (size_t)sim_draw(SIM_LOAD, count_of(group, lmq) + 1));
    } else {
        dispatch(client, group, address, id, body);
    }
}
