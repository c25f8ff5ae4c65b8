/* Which floating address a broker group's route names. */
#include "nameserver/route_table_internal.h"

static void assign(struct route_table *table, struct name *name, struct slice text)
{
    table->generation += !slice_equals(name_slice(name), text);
    (void)name_set(name, text); // Its size was checked.
}

void route_floating_register(struct route_table *table, struct address *holder, struct slice text)
{
    struct broker *broker = holder->broker;
    // A host that fell silent cannot withdraw its address, so the next holder does that.
    LIST_FOREACH(at, &broker->addresses)
    {
        struct address *other = CONTAINER_OF(at, struct address, in_broker);
        if (other != holder && slice_equals(name_slice(&other->floating), text)) {
            assign(table, &other->floating, slice_text(""));
        }
    }
    if (text.size > 0 ||
        slice_equals(name_slice(&broker->moving.from), name_slice(&holder->text))) {
        assign(table, &broker->moving.address, slice_text(""));
    }
    assign(table, &holder->floating, text);
}

void route_floating_drop(const struct address *holder)
{
    if (holder->floating.size > 0) {
        holder->broker->moving = (struct moving){.address = holder->floating, .from = holder->text};
    }
}

void route_floating_expire(struct route_table *table, struct broker *broker, uint64_t now_ms)
{
    if (broker->moving.until_ms == 0) {
        broker->moving.until_ms = now_ms + FLOATING_MOVE_MS;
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
