/* A bounded tally of what has recently gone wrong for clients, such as rejected requests.
 *
 * Times are monotonic milliseconds. Pure; one thread. */
#ifndef COMMON_REMOTING_DIAGNOSIS_MISHAPS_H
#define COMMON_REMOTING_DIAGNOSIS_MISHAPS_H

#include "common/base/map.h"
#include "common/base/name.h"
#include "common/remoting/diagnosis/observations.h"

enum { MISHAPS_PER_KIND_MAX = 128 }; /* A flood of one kind cannot displace the others. */

struct mishap_event {
    enum observation_kind kind;
    const char *key;        /* Static: what `name` is in an observation, such as "topic". */
    struct slice name;      /* Events with the same kind, key, name and detail are one mishap. */
    const char *detail_key; /* Static, or NULL. */
    struct slice detail;
    const char *label_key; /* Static, or NULL; the latest label is kept. */
    const char *label;     /* Static. */
    struct host client;
};

struct mishap {
    struct map_node node;
    uint64_t hash;
    struct mishap_event event; /* Borrows from the two names. */
    struct name name;
    struct name detail;
    uint64_t count; /* In the current period and the one before, which is `earlier`. */
    uint64_t earlier;
    uint64_t period_ms; /* When the current one began. */
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t persisted_ms; /* The longest time for which one client has repeated it. */
    uint64_t peak;         /* The caller's; it starts at zero. */
    size_t client_count;
    struct {
        struct host host;
        uint64_t first_ms;
        uint64_t last_ms;
    } clients[OBSERVED_CLIENTS_MAX];
};

/* Zero is empty. */
struct mishaps {
    struct map kinds[OBSERVATION_KINDS]; /* The least recent comes first. */
};

void mishaps_close(struct mishaps *mishaps);

/* Counts the event; one that has not happened for `memory_ms` starts anew. The result is valid
 * until the next call, and NULL if a name is too long or has a NUL. */
struct mishap *mishaps_note(struct mishaps *mishaps, const struct mishap_event *event,
                            uint64_t now_ms, uint64_t memory_ms);

/* Opens its observation, with `count` and the `clients` since then. False if it has not happened
 * since then, or does not fit. */
WARN_UNUSED bool mishap_begin(const struct mishap *mishap, struct observations *report,
                              uint64_t since_ms);

#endif
