/* The other broker groups that this group has seen, and how far their logs had come (claims.h).
 *
 * A "mark" orders two logs without comparing clocks. This group logs it after the other group has
 * reported its log time. So if that group commits anything after a later half message was stored
 * here, the commit has at least that time. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

enum { MARK_SIZE = 16, ROW_SIZE_MAX = 1 + (PEER_MARKS_MAX * MARK_SIZE) };

static struct stored_peer *find(const struct machine *machine, struct slice name)
{
    struct map_node *node = map_find(&machine->peers, name);
    return node == NULL ? NULL : CONTAINER_OF(node, struct stored_peer, node);
}

static struct stored_peer *add(struct machine *machine, const struct name *name)
{
    struct stored_peer *peer = mem_zalloc(sizeof *peer);
    peer->name = *name;
    map_put(&machine->peers, &peer->node, name_slice(&peer->name));
    return peer;
}

/* Drops one of a peer's marks, which is safe because an earlier mark then applies. It picks the
 * mark that leaves the smallest gap for its age, so the error stays a fraction of a half message's
 * age. */
static void thin_marks(struct stored_peer *peer)
{
    enum { PRECISION_BITS = 10 };
    struct peer_mark *marks = peer->marks;
    uint32_t last = peer->mark_count - 1;
    uint32_t victim = 1;
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 1; i < last; i++) {
        uint64_t gap = marks[i + 1].clock_ms - marks[i - 1].clock_ms;
        uint64_t cost = (gap << PRECISION_BITS) / (marks[last].clock_ms - marks[i].clock_ms);
        if (cost < least) {
            least = cost;
            victim = i;
        }
    }
    memmove(&marks[victim], &marks[victim + 1], (last - victim) * sizeof *marks);
    peer->mark_count--;
}

static void add_mark(struct stored_peer *peer, struct peer_mark mark)
{
    if (peer->mark_count > 0) {
        struct peer_mark *last = &peer->marks[peer->mark_count - 1];
        ASSERT(mark.half_offset >= last->half_offset);
        if (mark.clock_ms <= last->clock_ms) {
            return;
        }
        if (mark.half_offset == last->half_offset) {
            *last = mark;
            return;
        }
    }
    if (peer->mark_count == PEER_MARKS_MAX) {
        thin_marks(peer);
    }
    peer->marks[peer->mark_count++] = mark;
}

void apply_peer(struct machine *machine, const struct operation *operation,
                struct operation_result *result)
{
    const struct operation_peer *given = &operation->peer;
    struct stored_peer *peer = find(machine, given->name);
    struct name name;
    bool fits = name_set(&name, given->name);
    ASSERT(fits);
    result->status = STATUS_OK;
    if (given->kind == PEER_FORGOTTEN) {
        if (peer != NULL) {
            struct key key = key_peer(given->name);
            kv_batch_delete(machine->deletes, key_slice(&key));
            map_remove(&machine->peers, &peer->node);
            free(peer);
            machine->dirty_size += key.size;
        }
        return;
    }
    if (peer == NULL && machine->peers.count >= PEERS_REMEMBERED_MAX) {
        result->status = STATUS_LIMIT;
        return;
    }
    peer = peer != NULL ? peer : add(machine, &name);
    // A group once known as raftmq stays so: it may have committed transactions, even if another
    // program now runs under its name.
    peer->kind = peer->kind == PEER_RAFTMQ ? PEER_RAFTMQ : given->kind;
    if (given->complete && peer->mark_count == 0) {
        // A peer that remembers all its commits can also vouch for the half messages that were
        // stored here earlier.
        add_mark(peer, (struct peer_mark){0, 0});
    }
    if (given->clock_ms > 0) {
        add_mark(peer, (struct peer_mark){machine->meta.half_offset_next, given->clock_ms});
    }
    peer->dirty = true;
    machine->dirty_size += ROW_SIZE_MAX;
}

const struct map *machine_peers(const struct machine *machine)
{
    return &machine->peers;
}

const struct stored_peer *machine_peer_find(const struct machine *machine, struct slice name)
{
    return find(machine, name);
}

bool peer_clock_before(const struct stored_peer *peer, int64_t half_offset, uint64_t *clock_ms)
{
    for (uint32_t i = peer == NULL ? 0 : peer->mark_count; i-- > 0;) {
        if (peer->marks[i].half_offset <= half_offset) {
            *clock_ms = peer->marks[i].clock_ms;
            return true;
        }
    }
    return false;
}

/* --- The store: u8 kind, then for each mark u64 half offset and u64 time -------------------- */

static struct slice row_encode(const struct stored_peer *peer, uint8_t row[ROW_SIZE_MAX])
{
    size_t size = 1;
    row[0] = (uint8_t)peer->kind;
    for (uint32_t i = 0; i < peer->mark_count; i++, size += MARK_SIZE) {
        le64_put(row + size, (uint64_t)peer->marks[i].half_offset);
        le64_put(row + size + 8, peer->marks[i].clock_ms);
    }
    return slice_of(row, size);
}

enum status peer_load(struct machine *machine, struct slice key, struct slice value)
{
    struct name name;
    if (key.size < 2 || !name_set(&name, slice_from(key, 1)) || value.size % MARK_SIZE != 1 ||
        value.size > ROW_SIZE_MAX || value.data[0] == PEER_FORGOTTEN ||
        value.data[0] > PEER_RAFTMQ) {
        return STATUS_CORRUPT;
    }
    struct stored_peer *peer = add(machine, &name);
    peer->kind = (enum peer_kind)value.data[0];
    struct peer_mark last = {.half_offset = -1};
    for (size_t at = 1; at < value.size; at += MARK_SIZE) {
        struct peer_mark mark = {(int64_t)le64_get(value.data + at), le64_get(value.data + at + 8)};
        if (mark.half_offset <= last.half_offset ||
            mark.half_offset > machine->meta.half_offset_next ||
            (at > 1 && mark.clock_ms <= last.clock_ms)) {
            return STATUS_CORRUPT;
        }
        peer->marks[peer->mark_count++] = last = mark;
    }
    return STATUS_OK;
}

void peers_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    MAP_FOREACH(node, &machine->peers)
    {
        struct stored_peer *peer = CONTAINER_OF(node, struct stored_peer, node);
        if (peer->dirty) {
            uint8_t row[ROW_SIZE_MAX];
            struct key key = key_peer(name_slice(&peer->name));
            kv_batch_put(batch, key_slice(&key), row_encode(peer, row));
            peer->dirty = false;
        }
    }
}

uint64_t peers_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    MAP_FOREACH(node, &machine->peers)
    {
        const struct stored_peer *peer = CONTAINER_OF(node, struct stored_peer, node);
        uint8_t row[ROW_SIZE_MAX];
        hash += machine_item_hash(KEY_PEER, name_slice(&peer->name), row_encode(peer, row));
    }
    return hash;
}

void peers_close(struct machine *machine)
{
    MAP_FOREACH(node, &machine->peers)
    {
        free(CONTAINER_OF(node, struct stored_peer, node));
    }
    map_close(&machine->peers);
}
