/* Computes the digests that identity_keys.h declares. */
#include "broker/machine/identity/identity_keys.h"

struct fingerprint message_fingerprint(const struct identity_rule *rule,
                                       const struct message *message)
{
    struct fingerprint print;
    print.digests[0] = message_digest_of(rule, message);
    print.digests[1] =
        rule->size == 0 ? print.digests[0] : message_digest_of(&IDENTITY_RULE_BUILT_IN, message);
    return print;
}

bool fingerprints_match(const struct fingerprint *a, const struct fingerprint *b)
{
    for (size_t i = 0; i < FINGERPRINT_DIGESTS; i++) {
        for (size_t j = 0; j < FINGERPRINT_DIGESTS; j++) {
            if (message_digest_equals(&a->digests[i], &b->digests[j])) {
                return true;
            }
        }
    }
    return false;
}

struct message_digest name_digest_of(struct slice topic, struct slice key)
{
    static const struct identity_rule rule = {.id = RULE_BUILT_IN};
    return message_digest_of(&rule, &(struct message){.topic = topic, .body = key});
}
