/* Extends identity.h: tells whether a client library or the application made a message's UNIQ_KEY,
 * and computes digests that still match after the list of tracing headers changes. Apply depends on
 * both, so they are a fixed part of feature level 4. Pure; nothing fails; any thread. */
#ifndef BROKER_MACHINE_IDENTITY_IDENTITY_KEYS_H
#define BROKER_MACHINE_IDENTITY_IDENTITY_KEYS_H

#include "broker/machine/identity/identity.h"

/* This many leading characters of a client library's UNIQ_KEY identify the process that made it. */
enum { KEY_PROCESS_SIZE = 20 };

/* Who made a UNIQ_KEY. An application's key identifies a message. A client library's key identifies
 * only a message object, which the application may refill and send again. */
enum key_author {
    AUTHOR_APPLICATION,
    AUTHOR_LIBRARY,
    /* A library's key, recognized only because its embedded time matches the message's born time. A
     * later message with the same key will not be recognized this way. */
    AUTHOR_LIBRARY_JUST_NOW,
    /* Counts as a library's key only if the process that it names is known to make such keys. */
    AUTHOR_UNKNOWN,
};

enum key_author key_author_of(const struct message *message, struct slice key);

/* A fingerprint holds a message's digests under the current identity_rule and under the built-in
 * one, so an exact repeat matches even after the rule has changed. */
enum { FINGERPRINT_DIGESTS = 2 };
struct fingerprint {
    struct message_digest digests[FINGERPRINT_DIGESTS];
};

struct fingerprint message_fingerprint(const struct identity_rule *rule,
                                       const struct message *message);
bool fingerprints_match(const struct fingerprint *a, const struct fingerprint *b);

/* Returns the number of distinct digests in the fingerprint, which are the first in its array. */
static inline size_t fingerprint_count(const struct fingerprint *print)
{
    return message_digest_equals(&print->digests[0], &print->digests[1]) ? 1 : 2;
}

/* Returns a digest of only a topic and a UNIQ_KEY. Messages that share it need not be the same. */
struct message_digest name_digest_of(struct slice topic, struct slice key);

#endif
