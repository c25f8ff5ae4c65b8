/* Without an archive, the store holds each pack, in paged rows of equal size.
 *
 *   X  pack id, part (4)   PACK_PART_SIZE bytes of the pack, or its last ones */
#include "broker/features/tiering/state/pack_table.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"

struct key key_pack_part(uint64_t pack_id, uint32_t part)
{
    struct key key = key_family_first(KEY_PACK_PART);
    be64_put(key.bytes + key.size, pack_id);
    be32_put(key.bytes + key.size + 8, part);
    key.size += 12;
    return key;
}

void pack_parts_delete(struct machine *machine, uint64_t pack_id)
{
    struct key from = key_pack_part(pack_id, 0);
    struct key to = key_pack_part(pack_id, UINT32_MAX);
    paged_delete_range(machine, key_slice(&from), key_slice(&to));
}

static enum status part_append(const struct machine *machine, uint64_t id, uint32_t part,
                               struct pack_range range, struct buf *out)
{
    struct slice value;
    struct key key = key_pack_part(id, part);
    enum status status = paged_get(machine, key_slice(&key), &value);
    size_t base = (size_t)part * PACK_PART_SIZE;
    size_t from = range.at > base ? range.at - base : 0;
    size_t to = (size_t)range.at + range.size - base;
    to = to < PACK_PART_SIZE ? to : PACK_PART_SIZE;
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && value.size < to)) {
        return paged_contradiction(machine);
    }
    if (status == STATUS_OK) {
        buf_put(out, value.data + from, to - from);
    }
    return status;
}

enum status machine_pack_read(const struct machine *machine, uint64_t id, struct pack_range range,
                              struct buf *out)
{
    const struct held_pack *held = machine_pack_find(machine, id);
    uint64_t end = (uint64_t)range.at + range.size;
    if (held == NULL || held->pack.lineage != 0 || end > held->pack.size) {
        return STATUS_NOT_FOUND;
    }
    size_t begin = out->size;
    enum status status = STATUS_OK;
    // Go on after a part that is not in memory, so that one fetch from the store loads all missing
    // parts.
    for (uint32_t part = range.at / PACK_PART_SIZE;
         (uint64_t)part * PACK_PART_SIZE < end && (status == STATUS_OK || status == STATUS_BUSY);
         part++) {
        enum status one = part_append(machine, id, part, range, out);
        status = one == STATUS_OK ? status : one;
    }
    if (status == STATUS_OK && !pack_range_intact(range, slice_from(buf_slice(out), begin))) {
        status = paged_contradiction(machine);
    }
    out->size = status == STATUS_OK ? out->size : begin;
    return status;
}
