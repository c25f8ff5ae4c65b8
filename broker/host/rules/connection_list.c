#include "broker/host/rules/connection_list.h"

#include "common/base/min_max.h"

#include <stdlib.h>

struct slot {
    struct floating_connection connection;
    connection_ticket next; /* Among the free slots, or the stranded ones. */
    uint64_t stranded_ms;
};

struct connection_list {
    const struct floating_list *addresses;
    uint64_t id;
    struct slot *slots;
    uint32_t count;
    uint32_t capacity;
    connection_ticket first_free;
    connection_ticket first_stranded;
    connection_ticket last_stranded;
    uint64_t changes;
    uint32_t journal[CONNECTION_JOURNAL_SIZE]; /* A ring: the slot of each change. */
};

struct connection_list *connection_list_new(const struct floating_list *addresses, uint64_t id)
{
    ASSERT(id != 0);
    struct connection_list *list = mem_zalloc(sizeof *list);
    list->addresses = addresses;
    list->id = id;
    return list;
}

void connection_list_free(struct connection_list *list)
{
    if (list != NULL) {
        free(list->slots);
        free(list);
    }
}

static struct slot *slot_of(const struct connection_list *list, connection_ticket ticket)
{
    ASSERT(ticket > 0 && ticket <= list->count);
    return &list->slots[ticket - 1];
}

static void change(struct connection_list *list, connection_ticket ticket, struct slot slot)
{
    *slot_of(list, ticket) = slot;
    list->journal[list->changes++ % CONNECTION_JOURNAL_SIZE] = ticket - 1;
}

static void release(struct connection_list *list, connection_ticket ticket)
{
    change(list, ticket, (struct slot){.next = list->first_free});
    list->first_free = ticket;
}

connection_ticket connection_list_add(struct connection_list *list,
                                      struct floating_connection connection)
{
    // A client on this host has the floating address as its own, so no other host can reach it.
    if (floating_list_match(list->addresses, connection.address) == 0 ||
        connection.client_address == connection.address || connection.client_address == 0) {
        return 0;
    }
    connection_ticket ticket = list->first_free;
    if (ticket != 0) {
        list->first_free = slot_of(list, ticket)->next;
    } else if (list->count == CONNECTION_SLOTS_MAX) {
        return 0;
    } else {
        if (list->count == list->capacity) {
            list->capacity = list->capacity == 0 ? 64 : 2 * list->capacity;
            list->slots = mem_realloc(list->slots, list->capacity * sizeof *list->slots);
        }
        ticket = ++list->count;
    }
    change(list, ticket, (struct slot){.connection = connection});
    return ticket;
}

void connection_list_remove(struct connection_list *list, connection_ticket ticket,
                            floating_set held, uint64_t now_ms)
{
    struct slot *slot = slot_of(list, ticket);
    ASSERT(slot->connection.address != 0 && slot->stranded_ms == 0);
    if ((floating_list_match(list->addresses, slot->connection.address) & held) != 0) {
        release(list, ticket);
        return;
    }
    slot->stranded_ms = now_ms;
    if (list->first_stranded == 0) {
        list->first_stranded = ticket;
    } else {
        slot_of(list, list->last_stranded)->next = ticket;
    }
    list->last_stranded = ticket;
}

static void expire_stranded(struct connection_list *list, uint64_t now_ms)
{
    for (size_t i = 0; i < CONNECTION_ROWS_MAX && list->first_stranded != 0; i++) {
        connection_ticket ticket = list->first_stranded;
        if (now_ms < slot_of(list, ticket)->stranded_ms + CONNECTION_STRANDED_MS) {
            return;
        }
        list->first_stranded = slot_of(list, ticket)->next;
        release(list, ticket);
    }
}

static void put_held(const struct floating_list *addresses, floating_set held, struct buf *out)
{
    size_t count_at = out->size;
    buf_put_u8(out, 0);
    for (size_t i = 0; i < addresses->count; i++) {
        if ((held & floating_bit(i)) != 0) {
            buf_put_be32(out, addresses->items[i].address);
            out->data[count_at]++;
        }
    }
}

enum status connection_list_report(struct connection_list *list, struct slice cursor,
                                   floating_set held, uint64_t now_ms, struct buf *out)
{
    if (cursor.size != CONNECTION_CURSOR_SIZE) {
        return STATUS_MALFORMED;
    }
    expire_stranded(list, now_ms);
    // The reader has the first `scanned` slots, as they were after `changes` changes or later.
    uint64_t changes = be64_get(cursor.data + 8);
    uint32_t scanned = be32_get(cursor.data + 16);
    if (be64_get(cursor.data) != list->id || changes > list->changes ||
        list->changes - changes > CONNECTION_JOURNAL_SIZE || scanned > list->count) {
        changes = list->changes;
        scanned = 0;
    }
    uint64_t changes_end = u64_min(list->changes, changes + CONNECTION_ROWS_MAX / 2);
    uint32_t scan_end = (uint32_t)u64_min(list->count, scanned + CONNECTION_ROWS_MAX / 2);
    buf_put_slice(out, cursor);
    buf_put_be64(out, list->id);
    buf_put_be64(out, changes_end);
    buf_put_be32(out, scan_end);
    buf_put_be32(out, list->count);
    put_held(list->addresses, held, out);
    for (; changes < changes_end; changes++) {
        uint32_t slot = list->journal[changes % CONNECTION_JOURNAL_SIZE];
        if (slot < scanned) {
            connection_row_put(out, slot, &list->slots[slot].connection);
        }
    }
    for (; scanned < scan_end; scanned++) {
        connection_row_put(out, scanned, &list->slots[scanned].connection);
    }
    return STATUS_OK;
}
