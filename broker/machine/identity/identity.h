/* What "the same message" means, for half messages, claims, windows, recalls and mirrors.
 *
 * A message id is no identity: applications reuse message objects, and forward what they received.
 * Two messages are the same if all that the application chose is equal: topic, id, flag, body and
 * properties, in any order. Properties that brokers and client libraries add on the way do not
 * count, nor do tracing headers, which change with each attempt. Digests are stored, so the
 * built-in lists are part of feature level 4. Pure; nothing fails; any thread. */
#ifndef BROKER_MACHINE_IDENTITY_IDENTITY_H
#define BROKER_MACHINE_IDENTITY_IDENTITY_H

#include "common/remoting/message.h"

enum {
    MESSAGE_DIGEST_SIZE = 16,
    IDENTITY_NAMES_MAX = 511, /* Bytes. */
    RULE_NONE = 0,            /* Stored below feature level 4, without a digest. */
    RULE_BUILT_IN = 1,
};

/* The tracing headers that an operator has added (the setting tracingProperties). */
struct identity_rule {
    uint32_t id; /* Equal for equal names, in every broker group; never RULE_NONE. */
    uint32_t size;
    char names[IDENTITY_NAMES_MAX]; /* In lower case, sorted, separated by commas. */
};
#define IDENTITY_RULE_BUILT_IN ((struct identity_rule){.id = RULE_BUILT_IN})

/* Names are separated by commas, semicolons or spaces, and one that ends in * is a prefix. False if
 * the list is too long or would hide a property that selects, orders or delays a message. */
WARN_UNUSED bool identity_rule_parse(struct slice text, struct identity_rule *rule);
#define IDENTITY_RULE_SYNTAX                                                                       \
    "property names or prefixes with *, separated by commas, that match no id, tag, key or delay"

struct message_digest {
    uint8_t bytes[MESSAGE_DIGEST_SIZE];
};

/* Equal digests prove that two messages are the same. Unequal ones prove the opposite only if one
 * rule made both. */
struct message_digest message_digest_of(const struct identity_rule *rule,
                                        const struct message *message);

static inline bool message_digest_equals(const struct message_digest *a,
                                         const struct message_digest *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

/* Two half messages are twins if identity and variant are equal. The identity is all that feature
 * levels 1 to 3 know: producer group, transaction id, and short hashes of body, tags and keys. */
enum { TRANSACTION_IDENTITY_SIZE = 16, VARIANT_SIZE = 4 + MESSAGE_DIGEST_SIZE };

struct variant {
    uint32_t rule; /* RULE_NONE: the digest is zero. */
    struct message_digest digest;
};

/* `content` is half_content(), or 0 to say nothing of it. */
void half_identity(struct slice producer_group, struct slice id, uint64_t content,
                   uint8_t identity[TRANSACTION_IDENTITY_SIZE]);
struct variant variant_of(const struct identity_rule *rule, const struct message *message);
void variant_encode(const struct variant *variant, uint8_t out[VARIANT_SIZE]);
struct variant variant_decode(const uint8_t bytes[VARIANT_SIZE]);
/* Both in one; under RULE_NONE that is the identity. */
void variant_key(const uint8_t *identity, const struct variant *variant,
                 uint8_t key[TRANSACTION_IDENTITY_SIZE]);

struct machine;

/* The group's replicated rule. It changes only between entries. Borrowed; loop thread only. */
const struct identity_rule *machine_identity_rule(const struct machine *machine);

#endif
