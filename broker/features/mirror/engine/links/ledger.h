/* Keeps the engine in step with the mirror's state in the group's log. It polls that state, and
 * writes the engine's notes and changes of phase, one request at a time. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_LEDGER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_LEDGER_H

#include "broker/features/mirror/engine/links/context.h"

/* A zeroed struct is valid. */
struct ledger {
    struct call call;
    bool writing;
    bool doubtful; /* A write failed, so the state must be read before the next write. */
    uint64_t sent_ms;
    uint64_t due_ms;
    uint64_t sent_version;
    int64_t revision;
    json_t *status; /* The last response to MIRROR_SOURCE; NULL if this replica does not lead. */
    /* The change of phase that the engine wants to log; none if the two are equal. It is dropped
     * when the log shows a phase other than `from`. */
    enum mirror_phase from;
    enum mirror_phase to;
};

enum ledger_event {
    LEDGER_QUIET,
    /* The leadership, the mirror, its source or its notes changed without this engine's doing. All
     * state derived from them is invalid, and `context` has the new values. */
    LEDGER_NEW,
};

void ledger_close(struct ledger *ledger, struct context *context);
/* Sends or completes the next read or write of the mirror's state. `polling` means that some group
 * of this node may have a mirror. */
enum ledger_event ledger_step(struct ledger *ledger, struct context *context, bool polling);

/* Requests a change to `phase`. Returns true once the log has that phase and the current notes. */
bool ledger_reach(struct ledger *ledger, struct context *context, enum mirror_phase phase);
/* Whether the notes are in the log, and this node was confirmed a moment ago to lead in the current
 * phase. Only then may the engine change the source. */
bool ledger_is_fresh(const struct context *context);

#endif
