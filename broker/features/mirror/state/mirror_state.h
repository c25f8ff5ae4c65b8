/* A broker group as the mirror of a source broker, and as the fenced source of another group's
 * mirror (docs/decisions/0071). common/remoting/mirror/mirror_protocol.h has the phases and
 * records.
 *
 * The mirror's own row is resident. What it keeps for each queue and each carried message is in
 * paged rows (paged.h), so a function that returns a status may also fail as paged_get() does.
 * Feature level 3. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_STATE_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_STATE_H

#include "broker/machine/hooks.h"
#include "broker/machine/machine.h"
#include "broker/machine/paged/paged.h"
#include "common/remoting/mirror/mirror_protocol.h"

const char *mirror_fence_name(enum mirror_fence fence);

/* Times are the log's. */
struct mirror {
    enum mirror_phase phase;
    enum mirror_fence fence;
    uint64_t fence_owner; /* Of FENCE_FENCED; 0 if that was set below feature level 4. */
    bool stop;            /* An abort ends the mirror. */
    bool promoted;
    bool standby; /* It follows the source's log, or has taken it over. Feature level 4. */
    uint64_t id;  /* The index of the entry that started it; 0: the group has never mirrored. */
    uint64_t started_ms;
    uint64_t phase_ms;
    uint64_t switched_ms; /* 0: it has not switched. */
    uint64_t rate;        /* Bytes a second; 0: no limit. */
    uint64_t notes_revision;
    uint64_t source_version;   /* The highest stateVersion that the source has registered. */
    uint64_t source_end;       /* No imported message had a higher physical offset at the source. */
    uint64_t half_first;       /* The source's half offsets are lower, and ours are not. */
    uint64_t carried_half_end; /* Halves with lower half offsets were carried. */
    uint64_t import_end;       /* Store times rise along the log only from this position on. */
    uint64_t messages;
    uint64_t bytes;
    uint64_t last_store_ms;
    uint64_t gaps;
    uint64_t gap_messages;     /* Never copied, */
    uint64_t dropped_messages; /* and copied before a gap. */
    uint64_t halves;           /* Carried, and not withdrawn. */
    uint64_t delays;
    uint64_t pops;
    struct buf source; /* JSON, with a secret. */
    struct buf notes;
    struct buf displace;
    unsigned dirty; /* private */
};

/* Never NULL. Valid until the machine is closed; its texts until the next apply. */
const struct mirror *machine_mirror(const struct machine *machine);

/* Has the group taken the place of a source? */
static inline bool mirror_has_switched(const struct mirror *mirror)
{
    return mirror->phase != MIRROR_NONE && !mirror_phase_is_passive(mirror->phase);
}

/* Is its state the copy that its members hold beside its log? */
static inline bool mirror_follows_log(const struct mirror *mirror)
{
    return mirror->standby && mirror_phase_is_passive(mirror->phase);
}

/* Does the group stay out of all routes? */
static inline bool mirror_hides_group(const struct mirror *mirror)
{
    return mirror_phase_is_passive(mirror->phase) || mirror->fence == FENCE_REPLACED;
}

/* --- Queues ------------------------------------------------------------------------------- */

struct mirrored_queue {
    struct slice topic; /* Borrowed as a paged key is. */
    int32_t queue_id;
    int64_t since;
    uint64_t checksum;  /* Of the messages from `since` on. */
    uint64_t latest_ms; /* The time of its last index entry. */
};

/* The queues that have begun, by topic and queue: those of `topic`, or with `onwards` those of all
 * later topics. */
void mirrored_queues_begin(struct paged_walk *walk, const struct machine *machine,
                           struct slice topic, bool onwards, uint32_t ahead);
/* STATUS_NOT_FOUND at the end. */
WARN_UNUSED enum status mirrored_queues_next(struct paged_walk *walk, struct mirrored_queue *out);

/* --- Carried messages --------------------------------------------------------------------- */

struct carried {
    enum mirror_record_kind kind; /* MIRROR_HALF or MIRROR_DELAY */
    uint64_t position;            /* Here. */
    int64_t half_offset;          /* At the source. */
    uint64_t due_ms;              /* 0 for a half message. */
};

/* By its physical offset at the source. STATUS_NOT_FOUND. */
WARN_UNUSED enum status machine_carried_find(const struct machine *machine, uint64_t key,
                                             struct carried *out);

struct carried_place {
    uint64_t due_ms;
    uint64_t key;
};

/* By due time and key, from `from` on. */
void carried_begin(struct paged_walk *walk, const struct machine *machine,
                   struct carried_place from, uint32_t ahead);
/* STATUS_NOT_FOUND at the end. */
WARN_UNUSED enum status carried_next(struct paged_walk *walk, struct carried_place *out);

#endif
