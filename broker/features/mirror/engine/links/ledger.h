/* The mirror's state in the group's log: reads it again and again, and writes the notes and the
 * engine's changes of phase, one request at a time. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_LEDGER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_LEDGER_H

#include "broker/features/mirror/engine/links/context.h"

/* Zeroed, it is valid. */
struct ledger {
    struct call call;
    bool writing;
    bool doubtful; /* A write failed; read before the next one. */
    uint64_t sent_ms;
    uint64_t due_ms;
    uint64_t sent_version;
    int64_t revision;
    json_t *status; /* The last body of MIRROR_SOURCE; NULL: this replica does not lead. */
    /* The change of phase that the engine wants; equal: none. It lapses in any other phase. */
    enum mirror_phase from;
    enum mirror_phase to;
};

enum ledger_event {
    LEDGER_QUIET,
    /* Leadership, the mirror, its source or its notes changed behind the engine's back. All that
     * was derived from them is void, and `context` has the new state. */
    LEDGER_NEW,
};

void ledger_close(struct ledger *ledger, struct context *context);
/* `polling`: some group of this node may have a mirror. */
enum ledger_event ledger_step(struct ledger *ledger, struct context *context, bool polling);

/* True once the log is in that phase, with the notes as they are. */
bool ledger_reach(struct ledger *ledger, struct context *context, enum mirror_phase phase);
/* Whether the notes are written, and this node led in this phase a moment ago. Only then may the
 * engine change the source. */
bool ledger_is_fresh(const struct context *context);

#endif
