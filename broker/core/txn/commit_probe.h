/* Looks for one transaction's commit in the key index. Commits that were made under another
 * identity rule are read from the log and compared. Private to commit_search.c; loop thread only.
 */
#ifndef BROKER_CORE_TXN_COMMIT_PROBE_H
#define BROKER_CORE_TXN_COMMIT_PROBE_H

#include "broker/core/txn/commit_search.h"

struct commit_question {
    struct name topic;
    uint8_t identity[TRANSACTION_IDENTITY_SIZE];
    struct variant variant;
    uint64_t since_ms; /* In this log's time. */
    uint32_t stale;    /* As in struct remembered_commits. */
    uint32_t own_rule; /* This group's, when the question was put. */
};

/* VERDICT_SEARCHING: it failed, and may be repeated. */
typedef void commit_probe_cb(struct broker *broker, enum claim_verdict verdict);

struct commit_probe;

/* Copies the question. Calls done once, not before it returns, and then frees itself. NULL if too
 * many searches are under way. */
struct commit_probe *commit_probe_start(struct broker *broker,
                                        const struct commit_question *question,
                                        commit_probe_cb *done);
/* done will not be called. Accepts NULL. */
void commit_probe_abandon(struct commit_probe *probe);

#endif
