/* Tells the group how its mirror fares (MIRROR_REPORT), which MIRROR_STATUS shows as "report":
 *
 *   step          What the engine does within the phase (cutover/cutover.h)
 *   master        The address of the source's master; "" if none is known
 *   topics, queues, laggingQueues
 *   lagMessages   Known to be at the source, and not yet here
 *   lagMs         For how long the oldest of them has been known
 *   bytesPerSecond
 *   silentMs      Since the source last responded
 *   stalled       For STALL_MS the source was silent, a queue failed, or a lag saw no progress
 *   problems      Sentences about what fails now; the engine tries again
 *   addedBrokers  Those that the source's cluster has gained since the start: an address by name
 *   warnings      How much metadata is not copied, and "warning", a sentence about the first
 *   route         At the source's nameservers: unknown, open, blocked or left, and after the switch
 *                 pending or taken (links/route_watch.h). "routeNote" says why, or is empty
 *   verifiedMessages  Read again and compared by this leader, for the cut-over
 *   sweeps        How often this leader has read the bounds of all the source's queues
 *   failure       Why the engine aborted the last cut-over; absent otherwise
 *   pauseMs       From the fence to the switch; absent before it, like the next three
 *   withoutTopic  Waiting messages that were left, because the source has deleted their topic
 *   repeatedHalves  Open half messages that were left, because they repeat a committed message
 *   deletedMessages, deletedLiteEntries  The source's deletions that the cut-over repeated
 *
 * A standby that follows the log adds "holders", the members with a copy, "verifiedIndex", and
 * "copy": {"index", "messages", "halves", "delays", "lastStoreMs"}, of what a majority holds.
 *
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_REPORT_H
#define BROKER_FEATURES_MIRROR_ENGINE_REPORT_H

#include "broker/features/mirror/engine/cutover/cutover.h"
#include "broker/features/mirror/engine/stats.h"

enum { STALL_MS = 30000 };

/* Zeroed, it is valid. */
struct report {
    struct call call;
    uint64_t sent_ms;
    uint64_t sent_bytes;
    uint64_t level_ms;   /* When there was last no lag. */
    uint64_t unsound_ms; /* When all topics and queues were last sound. */
    const char *step;
    enum route_verdict route;
    struct mirror_figures figures; /* Those that the log does not have. */
};

void report_close(struct report *report);
void report_step(struct report *report, struct context *context, struct copy *copy,
                 const struct cutover *cutover);

#endif
