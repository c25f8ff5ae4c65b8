#include "broker/grpc/deliveries/leases.h"

#include <stdlib.h>

enum {
    RENEW_PERIOD_MS = 10000, /* So a lease survives one failed renewal. */
    RENEW_TIMEOUT_MS = 5000,
    LEASE_AGE_MAX_MS = 3 * 3600 * 1000,
    SESSION_LEASES_MAX = 16384,
    GATEWAY_LEASES_MAX = 262144,
};

struct lease_key {
    uint64_t target;
    uint64_t position;
    uint64_t pop_ms;
};

struct lease {
    struct map_node node;
    struct lease_key key;
    struct list in_gateway;
    struct leases *owner; /* NULL: it has ended during a renewal. */
    bool renewing;
    uint64_t renew_ms;
    uint64_t expires_ms;
    struct receipt receipt;
    uint8_t names[];
};

static struct lease_key key_of(const struct receipt *receipt)
{
    return (struct lease_key){receipt->target->index, (uint64_t)receipt->position,
                              receipt->handle.pop_ms};
}

bool leases_full(const struct leases *leases)
{
    return leases->held.count >= SESSION_LEASES_MAX ||
           leases->gateway->lease_count >= GATEWAY_LEASES_MAX;
}

static void schedule(struct gateway *gateway, struct lease *lease)
{
    lease->renew_ms = gateway_now(gateway) + RENEW_PERIOD_MS;
    list_remove(&lease->in_gateway);
    list_append(&gateway->leases, &lease->in_gateway);
}

void lease_begin(struct leases *leases, const struct receipt *receipt)
{
    struct slice group = receipt->group;
    struct slice topic = receipt->topic;
    struct lease *lease = mem_zalloc(sizeof *lease + group.size + topic.size);
    lease_end(leases, receipt);
    lease->key = key_of(receipt);
    lease->owner = leases;
    lease->expires_ms = gateway_now(leases->gateway) + LEASE_AGE_MAX_MS;
    lease->receipt = *receipt;
    lease->receipt.handle.broker = name_slice(&receipt->target->name);
    lease->receipt.group.data = memcpy(lease->names, group.data, group.size);
    lease->receipt.topic.data = memcpy(lease->names + group.size, topic.data, topic.size);
    map_put(&leases->held, &lease->node, slice_of(&lease->key, sizeof lease->key));
    leases->gateway->lease_count++;
    schedule(leases->gateway, lease);
}

static void end(struct lease *lease)
{
    map_remove(&lease->owner->held, &lease->node);
    list_remove(&lease->in_gateway);
    lease->owner->gateway->lease_count--;
    lease->owner = NULL;
    if (!lease->renewing) {
        free(lease);
    }
}

void lease_end(struct leases *leases, const struct receipt *receipt)
{
    struct lease_key key = key_of(receipt);
    struct map_node *node = map_find(&leases->held, slice_of(&key, sizeof key));
    if (node != NULL) {
        end(CONTAINER_OF(node, struct lease, node));
    }
}

void leases_drop(struct leases *leases)
{
    MAP_FOREACH(node, &leases->held)
    {
        end(CONTAINER_OF(node, struct lease, node));
    }
}

void leases_return(struct leases *leases)
{
    MAP_FOREACH(node, &leases->held)
    {
        receipt_return(&CONTAINER_OF(node, struct lease, node)->receipt);
    }
    leases_drop(leases);
}

static void on_renewed(void *context, enum status status, const struct command *response)
{
    struct lease *lease = context;
    lease->renewing = false;
    if (lease->owner == NULL) {
        free(lease);
    } else if (status == STATUS_OK &&
               (response->code == status_response_code(STATUS_DELIVERY_OVER) ||
                response->code == RESPONSE_TOPIC_NOT_EXIST)) {
        end(lease);
    }
}

static void renew(struct lease *lease)
{
    struct arena arena = {0};
    struct draft draft;
    lease->renewing = true;
    receipt_draft_renewal(&lease->receipt, LEASE_INVISIBLE_MS, &arena, &draft);
    link_request(&lease->receipt.target->link, &draft, RENEW_TIMEOUT_MS, on_renewed, lease);
    arena_close(&arena);
}

void leases_renew(struct gateway *gateway)
{
    uint64_t now = gateway_now(gateway);
    LIST_FOREACH(at, &gateway->leases)
    {
        struct lease *lease = CONTAINER_OF(at, struct lease, in_gateway);
        if (lease->renew_ms > now) {
            return;
        }
        schedule(gateway, lease);
        if (lease->expires_ms <= now) {
            end(lease);
        } else if (!lease->renewing) {
            renew(lease);
        }
    }
}
