/* Which floating address a broker group's route names. */
#include "nameserver/route_table_internal.h"

static void assign(struct route_table *table, struct name *name, struct slice text)
{
    table->generation += !slice_equals(name_slice(name), text);
    (void)name_set(name, text); // Its size was checked.
}

/* Whether `next` offers the same address, and `former` has not registered since it began to. */
static bool succeeds(const struct address *next, const struct address *former)
{
    return former->expires_ms - former->lease_ms < next->offered_ms &&
           slice_equals(name_slice(&former->floating), name_slice(&next->floating));
}

/* A host that fell silent cannot withdraw its offer, so its successor withdraws both. A brief offer
 * does not count: a host that thaws or misses a few adverts offers an address that is another's. */
static void withdraw_predecessors(struct route_table *table, const struct address *holder,
                                  uint64_t now_ms)
{
    if (now_ms < holder->offered_ms + FLOATING_MOVE_MS) {
        return;
    }
    LIST_FOREACH(at, &holder->broker->addresses)
    {
        struct address *other = CONTAINER_OF(at, struct address, in_broker);
        if (succeeds(holder, other)) {
            assign(table, &other->floating, slice_text(""));
        }
    }
}

void route_floating_register(struct route_table *table, struct address *holder, struct slice text,
                             uint64_t now_ms)
{
    struct broker *broker = holder->broker;
    if (!slice_equals(name_slice(&holder->floating), text)) {
        withdraw_predecessors(table, holder, now_ms);
        holder->withdrawn = holder->floating;
        holder->offered_ms = now_ms;
    }
    if (text.size > 0 ||
        slice_equals(name_slice(&broker->moving.from), name_slice(&holder->text))) {
        assign(table, &broker->moving.address, slice_text(""));
    }
    assign(table, &holder->floating, text);
    // A holder that is cut off, or notices so a moment later, did not let go by plan: another host
    // is taking the address.
    if (holder->cut_off && now_ms < holder->offered_ms + FLOATING_MOVE_MS &&
        broker->address_count > 1 && route_floating(broker).size == 0) {
        broker->moving = (struct moving){0};
        assign(table, &broker->moving.address, name_slice(&holder->withdrawn));
    }
}

void route_floating_drop(const struct address *holder)
{
    bool succeeded = false;
    LIST_FOREACH(at, &holder->broker->addresses)
    {
        const struct address *other = CONTAINER_OF(at, struct address, in_broker);
        succeeded |= other != holder && succeeds(other, holder);
    }
    if (holder->floating.size > 0 && !succeeded) {
        holder->broker->moving = (struct moving){.address = holder->floating, .from = holder->text};
    }
}

void route_floating_expire(struct route_table *table, struct broker *broker, uint64_t now_ms)
{
    if (broker->moving.until_ms == 0) {
        // A nameserver that is cut off too cannot hear of the next holder yet.
        bool deaf = table->contact_doubted && (broker->address_count > 1 || broker->lapsed != NULL);
        broker->moving.until_ms = deaf ? 0 : now_ms + FLOATING_MOVE_MS;
    } else if (now_ms >= broker->moving.until_ms) {
        assign(table, &broker->moving.address, slice_text(""));
    }
}

struct slice route_floating(const struct broker *broker)
{
    // The leader comes first, and its address saves the forwarding.
    LIST_FOREACH(at, &broker->addresses)
    {
        const struct address *address = CONTAINER_OF(at, struct address, in_broker);
        if (address->floating.size > 0) {
            return name_slice(&address->floating);
        }
    }
    return name_slice(&broker->moving.address);
}

bool route_table_lacks_holders(const struct route_table *table)
{
    MAP_FOREACH(node, &table->brokers)
    {
        const struct broker *broker = CONTAINER_OF(node, struct broker, node);
        if (broker->routed && (int64_t)broker->address_count < broker->floating_replicas &&
            route_floating(broker).size == 0) {
            return true;
        }
    }
    return false;
}
