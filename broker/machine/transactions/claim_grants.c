/* Remembers the claims that this broker group has recently granted, by which other groups won the
 * right to deliver a transaction.
 *
 * An operator or a careless checker can commit a half message while its sender is still retrying.
 * The retried half message then arrives here after the claim, so its direct commit must ask the
 * other groups too. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

enum { ROW_SIZE = TRANSACTION_IDENTITY_SIZE + 8, ROW_DIRTY_SIZE = 48 };

struct grant {
    struct map_node node;
    uint64_t number;
    uint8_t row[ROW_SIZE]; /* The transaction's variant_key(), then the log time of the grant. */
};

static struct key key_of(const struct grant *grant)
{
    struct key key = key_family_first(KEY_REVIEW);
    be64_put(key.bytes + key.size, grant->number);
    key.size += sizeof grant->number;
    return key;
}

static bool is_known(const struct machine *machine, const uint8_t *key)
{
    return map_find(&machine->review.grants, slice_of(key, TRANSACTION_IDENTITY_SIZE)) != NULL;
}

static struct grant *append(struct machine *machine, uint64_t number, const uint8_t *row)
{
    struct grant *grant = mem_zalloc(sizeof *grant);
    grant->number = number;
    memcpy(grant->row, row, sizeof grant->row);
    map_put(&machine->review.grants, &grant->node, slice_of(grant->row, TRANSACTION_IDENTITY_SIZE));
    return grant;
}

bool grant_exists(const struct machine *machine, const uint8_t *identity,
                  const struct variant *variant)
{
    uint8_t key[TRANSACTION_IDENTITY_SIZE];
    variant_key(identity, variant, key);
    return machine->review.grants.count > 0 && is_known(machine, key);
}

void grant_add(struct machine *machine, const uint8_t *identity, const struct variant *variant)
{
    uint8_t row[ROW_SIZE];
    variant_key(identity, variant, row);
    le64_put(row + TRANSACTION_IDENTITY_SIZE, machine->meta.clock_ms);
    if (!is_known(machine, row)) {
        struct key key = key_of(append(machine, machine->review.grant_next++, row));
        kv_batch_put(machine->deletes, key_slice(&key), slice_of(row, sizeof row));
        machine->dirty_size += ROW_DIRTY_SIZE;
    }
}

void grants_forget(struct machine *machine)
{
    struct map *grants = &machine->review.grants;
    for (uint32_t count = 0; grants->count > 0; count++) {
        struct grant *oldest = CONTAINER_OF(map_first(grants), struct grant, node);
        uint64_t until_ms =
            le64_get(oldest->row + TRANSACTION_IDENTITY_SIZE) + OUTCOME_RETENTION_MS;
        if (grants->count <= OUTCOMES_MAX &&
            (until_ms > machine->meta.clock_ms || count >= FORGET_MAX)) {
            return;
        }
        struct key key = key_of(oldest);
        kv_batch_delete(machine->deletes, key_slice(&key));
        machine->dirty_size += ROW_DIRTY_SIZE;
        map_remove(grants, &oldest->node);
        free(oldest);
    }
}

enum status grant_load(struct machine *machine, struct slice key, struct slice value)
{
    uint64_t number = 0;
    if (!key_id_parse(key, &number) || number >= machine->review.grant_next ||
        value.size != ROW_SIZE || is_known(machine, value.data)) {
        return STATUS_CORRUPT;
    }
    append(machine, number, value.data);
    return STATUS_OK;
}

uint64_t grants_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    MAP_FOREACH(node, &machine->review.grants)
    {
        const struct grant *grant = CONTAINER_OF(node, struct grant, node);
        struct key key = key_of(grant);
        hash += machine_item_hash(KEY_REVIEW, key_slice(&key), slice_of(grant->row, ROW_SIZE));
    }
    return hash;
}

void grants_close(struct machine *machine)
{
    MAP_FOREACH(node, &machine->review.grants)
    {
        free(CONTAINER_OF(node, struct grant, node));
    }
    map_close(&machine->review.grants);
}
