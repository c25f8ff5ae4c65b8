/* Helpers for every part of the state machine: hashing one piece of state, and reporting a corrupt
 * store. */
#include "broker/machine/machine_internal.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

enum status machine_note_damage(struct machine *machine)
{
    kv_note_damage(machine->kv);
    return STATUS_CORRUPT;
}

void machine_give_up(const struct machine *machine, enum status status)
{
    // Mark the store as corrupt whatever the error was, or the next start would fail here again.
    kv_note_damage(machine->kv);
    kv_give_up(machine->kv);
    FATAL("the state machine's store cannot be read (%s); the next start rebuilds a corrupt "
          "store; check the disk",
          status_text(status));
}

uint64_t machine_item_hash(enum key_family family, struct slice key, struct slice value)
{
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.size, (uint64_t)family);
    return XXH3_64bits_withSeed(value.data, value.size, hash);
}

const struct identity_rule *machine_identity_rule(const struct machine *machine)
{
    return &machine->rule;
}
