#include "deploy/bank/forward.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { SEND_MESSAGE = 10, END_TRANSACTION = 37, ID_HOST_DIGITS = 16, NUMBER_SIZE = 24 };

const char *transfer_of(const struct raftmq_received *message)
{
    const char *transfer = raftmq_received_property(message, "transfer");
    return transfer != NULL ? transfer : message->keys;
}

static const char *field(const struct raftmq_response *response, const char *name)
{
    for (size_t i = 0; i < response->field_count; i++) {
        if (strcmp(response->fields[i].name, name) == 0) {
            return response->fields[i].value;
        }
    }
    return "";
}

/* Sends the half message. Returns the response, or NULL unless the broker confirmed storing it. */
static struct raftmq_response *send_half(struct raftmq_client *client, const char *address,
                                         const struct forwarded *message)
{
    char properties[256];
    char born[NUMBER_SIZE];
    snprintf(born, sizeof born, "%lld000", (long long)time(NULL));
    snprintf(properties, sizeof properties,
             "KEYS\001%s\002UNIQ_KEY\001%s\002transfer\001%s\002TRAN_"
             "MSG\001true\002PGROUP\001" PAYER_GROUP,
             message->transfer, message->event_id, message->transfer);
    const struct raftmq_property fields[] = {
        {"producerGroup", PAYER_GROUP}, {"topic", message->topic},  {"queueId", "0"}, {"flag", "0"},
        {"bornTimestamp", born},        {"properties", properties}, {"sysFlag", "4"}};
    struct raftmq_response *response = NULL;
    struct raftmq_error error;
    if (raftmq_invoke(client, address, SEND_MESSAGE, fields, sizeof fields / sizeof fields[0],
                      message->body, strlen(message->body), 0, &response, &error) != RAFTMQ_OK) {
        return NULL;
    }
    if (response->code != 0 || strlen(field(response, "msgId")) <= ID_HOST_DIGITS) {
        raftmq_response_free(response);
        return NULL;
    }
    return response;
}

static void send_decision(struct raftmq_client *client, const char *address,
                          const struct raftmq_response *half, enum raftmq_transaction outcome)
{
    char position[NUMBER_SIZE];
    snprintf(position, sizeof position, "%llu",
             strtoull(field(half, "msgId") + ID_HOST_DIGITS, NULL, 16));
    const struct raftmq_property fields[] = {
        {"producerGroup", PAYER_GROUP},
        {"commitLogOffset", position},
        {"tranStateTableOffset", field(half, "queueOffset")},
        {"commitOrRollback", outcome == RAFTMQ_TRANSACTION_COMMIT ? "8" : "12"}};
    struct raftmq_response *response = NULL;
    struct raftmq_error error;
    if (outcome != RAFTMQ_TRANSACTION_UNKNOWN &&
        raftmq_invoke(client, address, END_TRANSACTION, fields, sizeof fields / sizeof fields[0],
                      NULL, 0, 0, &response, &error) == RAFTMQ_OK) {
        raftmq_response_free(response);
    }
}

bool forward_in_transaction(struct raftmq_client *client, const struct forwarded *message,
                            size_t turn, enum raftmq_transaction (*execute)(void *context),
                            void *context)
{
    struct raftmq_route *route = NULL;
    struct raftmq_error error;
    if (raftmq_topic_route(client, message->topic, &route, &error) != RAFTMQ_OK) {
        return false;
    }
    const struct raftmq_broker *broker =
        route->broker_count == 0 ? NULL : &route->brokers[turn % route->broker_count];
    // Use the first address, since any replica accepts both the half message and the decision.
    const char *address =
        broker == NULL || broker->address_count == 0 ? NULL : broker->addresses[0].address;
    struct raftmq_response *half = address == NULL ? NULL : send_half(client, address, message);
    bool stored = half != NULL;
    if (stored) {
        send_decision(client, address, half, execute(context));
        raftmq_response_free(half);
    }
    raftmq_route_free(route);
    return stored;
}
