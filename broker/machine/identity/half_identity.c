/* Computes the two values that tell whether half messages are the same: their identity and their
 * variant (identity.h). */
#include "broker/machine/identity/identity.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

void half_identity(struct slice producer_group, struct slice id, uint64_t content,
                   uint8_t identity[TRANSACTION_IDENTITY_SIZE])
{
    uint64_t seed = XXH3_64bits(producer_group.data, producer_group.size);
    XXH128_canonical_t canonical;
    XXH128_canonicalFromHash(&canonical, XXH3_128bits_withSeed(id.data, id.size, seed));
    memcpy(identity, canonical.digest, sizeof canonical.digest);
    le64_put(identity + 8, le64_get(identity + 8) ^ content);
}

struct variant variant_of(const struct identity_rule *rule, const struct message *message)
{
    return (struct variant){rule->id, message_digest_of(rule, message)};
}

void variant_encode(const struct variant *variant, uint8_t out[VARIANT_SIZE])
{
    le32_put(out, variant->rule);
    memcpy(out + sizeof variant->rule, variant->digest.bytes, MESSAGE_DIGEST_SIZE);
}

struct variant variant_decode(const uint8_t bytes[VARIANT_SIZE])
{
    struct variant variant = {.rule = le32_get(bytes)};
    if (variant.rule != RULE_NONE) {
        memcpy(variant.digest.bytes, bytes + sizeof variant.rule, MESSAGE_DIGEST_SIZE);
    }
    return variant;
}

void variant_key(const uint8_t *identity, const struct variant *variant,
                 uint8_t key[TRANSACTION_IDENTITY_SIZE])
{
    for (size_t i = 0; i < TRANSACTION_IDENTITY_SIZE; i++) {
        key[i] = identity[i] ^ variant->digest.bytes[i];
    }
}
