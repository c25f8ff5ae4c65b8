/* Reports the mirror's progress to its broker group (MIRROR_REPORT), which MIRROR_STATUS shows as
 * "report":
 *
 *   step             What the engine does within the phase (cutover/cutover.h)
 *   master           The address of the source's master; "" if none is known
 *   topics, queues, laggingQueues
 *   lagMessages      Messages known to be at the source and not yet copied
 *   lagMs            For how long the oldest of those has been known
 *   bytesPerSecond
 *   silentMs         The time since the source last responded
 *   stalled          For STALL_MS the source was silent, a queue failed, or a lag saw no progress
 *   problems         Sentences about current errors, which the engine retries
 *   addedBrokers     An address by name for each broker that has joined the source's cluster
 *   warnings         How many metadata items are not copied; "warning" describes the first
 *   route            At the source's nameservers: unknown, open, blocked or left; after the switch,
 *                    pending or taken (links/route_watch.h). "routeNote" says why, or is empty
 *   verifiedMessages Messages that this leader has read again and compared for the cut-over
 *   sweeps           How often this leader has read the bounds of all the source's queues
 *   failure          Why the engine aborted the last cut-over; absent otherwise
 *
 * After the switch it also has:
 *
 *   pauseMs          The time from fencing the source to the switch
 *   withoutTopic     Pending messages that were skipped because the source deleted their topic
 *   repeatedHalves   Open half messages that were skipped because they repeat a committed message
 *   deletedMessages, deletedLiteEntries  The source's deletions that the cut-over repeated
 *
 * A standby that follows the log adds "holders", the members with a copy; "verifiedIndex"; and
 * "copy": {"index", "messages", "halves", "delays", "lastStoreMs"}, for the copy that a majority
 * holds.
 *
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_REPORT_H
#define BROKER_FEATURES_MIRROR_ENGINE_REPORT_H

#include "broker/features/mirror/engine/cutover/cutover.h"
#include "broker/features/mirror/engine/stats.h"

enum { STALL_MS = 30000 };

/* A zeroed struct is valid. */
struct report {
    struct call call;
    uint64_t sent_ms;
    uint64_t sent_bytes;
    uint64_t level_ms;   /* When the copy last had no lag. */
    uint64_t unsound_ms; /* When all topics and queues were last free of errors. */
    const char *step;
    enum route_verdict route;
    /* The metrics that the engine measures itself; the others come from the log. */
    struct mirror_figures figures;
};

void report_close(struct report *report);
void report_step(struct report *report, struct context *context, struct copy *copy,
                 const struct cutover *cutover);

#endif
