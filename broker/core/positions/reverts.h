/* Notices that the whole group has gone back to an earlier state, as when all hosts return to
 * snapshots, and logs the fork that corrects its consumers (docs/decisions/0098).
 *
 * No replica can tell by itself, because all of them agree. A consumer, a nameserver, the archive
 * or an operator knows more. Leader only, from feature level 4 on. Loop thread only. */
#ifndef BROKER_CORE_POSITIONS_REVERTS_H
#define BROKER_CORE_POSITIONS_REVERTS_H

#include "broker/core/positions/positions.h"

/* `witness` has seen entries that this log lacks, and is named in the log. It must have spoken to
 * this leader in its present term. Does nothing just after a fork. */
void revert_note(struct broker *broker, const char *witness);

/* Of a consumer's pull or commit that no watch has rejected. True if it must have no effect now,
 * because it shows a revert or because a fork is being logged. */
bool revert_holds_back(struct broker *broker, const struct request *request,
                       const struct position *at);

/* On every replica, when an entry has added messages to a queue. */
void revert_on_stored(struct broker *broker);

/* RAFTMQ_ACCEPT_REVERT */
enum status process_accept_revert(struct broker *broker, struct request *request);

#endif
