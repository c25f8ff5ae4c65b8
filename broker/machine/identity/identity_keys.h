/* More of "the same message" (identity.h): who made a message's UNIQ_KEY, and digests that outlast
 * a change of the rule. Apply depends on both, so they are part of feature level 4. Pure; nothing
 * fails; any thread. */
#ifndef BROKER_MACHINE_IDENTITY_IDENTITY_KEYS_H
#define BROKER_MACHINE_IDENTITY_IDENTITY_KEYS_H

#include "broker/machine/identity/identity.h"

/* So many characters of a library's key name the process that made it. */
enum { KEY_PROCESS_SIZE = 20 };

/* An application's key names a message. A library's key names only a message object. */
enum key_author {
    AUTHOR_APPLICATION,
    AUTHOR_LIBRARY,
    AUTHOR_LIBRARY_JUST_NOW, /* Only the time in the key shows it, so this will not last. */
    AUTHOR_UNKNOWN,          /* A library's only if its process is known to make such keys. */
};

enum key_author key_author_of(const struct message *message, struct slice key);

/* Under the present rule and the built-in one: an exact repeat matches whatever the rule was. */
enum { FINGERPRINT_DIGESTS = 2 };
struct fingerprint {
    struct message_digest digests[FINGERPRINT_DIGESTS];
};

struct fingerprint message_fingerprint(const struct identity_rule *rule,
                                       const struct message *message);
bool fingerprints_match(const struct fingerprint *a, const struct fingerprint *b);

/* How many of its digests differ; they come first. */
static inline size_t fingerprint_count(const struct fingerprint *print)
{
    return message_digest_equals(&print->digests[0], &print->digests[1]) ? 1 : 2;
}

/* Of a topic and a UNIQ_KEY alone. Messages that share it need not be the same. */
struct message_digest name_digest_of(struct slice topic, struct slice key);

#endif
