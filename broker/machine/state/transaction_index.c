#include "broker/machine/state/transaction_index.h"

#include "common/base/huge_page.h"

#include <stdlib.h>

enum { BUCKETS_MIN = 256, SHRINK_BELOW = 32 /* Entries for this many buckets: too few. */ };

static void resize(struct transaction_index *index, size_t bucket_count);

/* Positions rise in steps of similar size: spread them (the finaliser of splitmix64). Those within
 * 64 KiB keep their order, because neighbors come and go together and may share cache lines. */
static uint64_t position_mix(uint64_t position)
{
    uint64_t within = (position & UINT16_MAX) >> 8;
    position >>= 16;
    position = (position ^ (position >> 30)) * 0xBF58476D1CE4E5B9u;
    position = (position ^ (position >> 27)) * 0x94D049BB133111EBu;
    return (position ^ (position >> 31)) + within;
}

/* Many may have one id, and differ in what they contain. */
static uint64_t identity_mix(const uint8_t identity[16])
{
    return le64_get(identity) ^ le64_get(identity + 8);
}

static uint64_t variant_mix(const uint8_t identity[16], const struct variant *variant)
{
    return identity_mix(identity) ^ le64_get(variant->digest.bytes);
}

/* Which of a transaction's `next` is this index's. */
static size_t link_of(const struct transaction_index *index)
{
    return index->kind == INDEX_BY_POSITION ? INDEX_BY_POSITION : INDEX_BY_IDENTITY;
}

static uint64_t hash_of(const struct transaction_index *index,
                        const struct transaction *transaction)
{
    if (index->kind == INDEX_BY_VARIANT) {
        return variant_mix(transaction->identity, &transaction->variant);
    }
    return index->kind == INDEX_BY_POSITION ? position_mix(transaction->position)
                                            : identity_mix(transaction->identity);
}

static struct transaction **bucket_of(const struct transaction_index *index, uint64_t hash)
{
    return &index->buckets[hash & (index->bucket_count - 1)];
}

void transaction_index_expect_position(const struct transaction_index *index, uint64_t position)
{
    if (index->bucket_count > 0) {
        __builtin_prefetch(bucket_of(index, position_mix(position)), 1);
    }
}

void transaction_index_expect_identity(const struct transaction_index *index,
                                       const uint8_t identity[16])
{
    if (index->bucket_count > 0) {
        __builtin_prefetch(bucket_of(index, identity_mix(identity)), 1);
    }
}

struct transaction *transaction_index_find_position(const struct transaction_index *index,
                                                    uint64_t position)
{
    struct transaction *at =
        index->bucket_count == 0 ? NULL : *bucket_of(index, position_mix(position));
    while (at != NULL && at->position != position) {
        at = at->next[INDEX_BY_POSITION];
    }
    return at;
}

struct transaction *transaction_index_find_variant(const struct transaction_index *index,
                                                   const uint8_t identity[16],
                                                   const struct variant *variant)
{
    struct transaction *at =
        index->bucket_count == 0 ? NULL : *bucket_of(index, variant_mix(identity, variant));
    while (at != NULL && (memcmp(at->identity, identity, sizeof at->identity) != 0 ||
                          at->variant.rule != variant->rule ||
                          !message_digest_equals(&at->variant.digest, &variant->digest))) {
        at = at->next[INDEX_BY_IDENTITY];
    }
    return at;
}

struct transaction *transaction_index_find_family(const struct transaction_index *index,
                                                  const uint8_t identity[16], uint64_t rule_min)
{
    struct transaction *found = NULL;
    struct transaction *at =
        index->bucket_count == 0 ? NULL : *bucket_of(index, identity_mix(identity));
    for (; at != NULL; at = at->next[INDEX_BY_IDENTITY]) {
        if (memcmp(at->identity, identity, sizeof at->identity) == 0 &&
            at->variant.rule >= rule_min &&
            (found == NULL || at->variant.rule < found->variant.rule)) {
            found = at;
            if (found->variant.rule == rule_min) {
                break;
            }
        }
    }
    return found;
}

bool transaction_index_has_only(const struct transaction_index *index, uint32_t rule)
{
    return index->last_rule == rule && index->with_rule == index->count;
}

/* The first half of an identity is the id's alone. */
struct transaction *transaction_index_find_id(const struct transaction_index *index,
                                              struct slice producer_group, struct slice id)
{
    uint8_t identity[16];
    half_identity(producer_group, id, 0, identity);
    struct transaction *newest = NULL;
    for (size_t i = 0; i < index->bucket_count; i++) {
        for (struct transaction *at = index->buckets[i]; at != NULL;
             at = at->next[INDEX_BY_IDENTITY]) {
            if (memcmp(at->identity, identity, sizeof identity / 2) == 0 &&
                (newest == NULL || at->position > newest->position)) {
                newest = at;
            }
        }
    }
    return newest;
}

void transaction_index_put(struct transaction_index *index, struct transaction *transaction)
{
    // Each step along a chain, and each entry of a resize, is a cache miss.
    if (index->count >= index->bucket_count / 2) {
        resize(index, index->bucket_count == 0 ? BUCKETS_MIN : index->bucket_count * 4);
    }
    struct transaction **bucket = bucket_of(index, hash_of(index, transaction));
    // The oldest leave first, so they stay in front. A look-up has just fetched this chain.
    while (index->kind == INDEX_BY_IDENTITY && *bucket != NULL) {
        bucket = &(*bucket)->next[INDEX_BY_IDENTITY];
    }
    transaction->next[link_of(index)] = *bucket;
    *bucket = transaction;
    index->count++;
    index->with_rule = transaction->variant.rule == index->last_rule ? index->with_rule + 1 : 1;
    index->last_rule = transaction->variant.rule;
}

void transaction_index_remove(struct transaction_index *index, struct transaction *transaction)
{
    struct transaction **at = bucket_of(index, hash_of(index, transaction));
    while (*at != transaction) {
        ASSERT(*at != NULL);
        at = &(*at)->next[link_of(index)];
    }
    *at = transaction->next[link_of(index)];
    index->count--;
    index->with_rule -= index->with_rule > 0 && transaction->variant.rule == index->last_rule;
    if (index->bucket_count > BUCKETS_MIN && index->count < index->bucket_count / SHRINK_BELOW) {
        resize(index, index->bucket_count / 2);
    }
}

void transaction_index_close(struct transaction_index *index)
{
    free(index->buckets);
    index->buckets = NULL;
    index->bucket_count = 0;
    index->count = 0;
    index->with_rule = 0;
}

static void resize(struct transaction_index *index, size_t bucket_count)
{
    struct transaction **old = index->buckets;
    size_t old_count = index->bucket_count;
    index->buckets = mem_zalloc(bucket_count * sizeof(struct transaction *));
    index->bucket_count = bucket_count;
    for (size_t i = 0; i < old_count; i++) {
        __builtin_prefetch(old[(i + 16) & (old_count - 1)]);
        for (struct transaction *at = old[i]; at != NULL;) {
            struct transaction *next = at->next[link_of(index)];
            struct transaction **bucket = bucket_of(index, hash_of(index, at));
            at->next[link_of(index)] = *bucket;
            *bucket = at;
            at = next;
        }
    }
    free(old);
    huge_pages_invite((void *)index->buckets, bucket_count * sizeof(struct transaction *));
}
