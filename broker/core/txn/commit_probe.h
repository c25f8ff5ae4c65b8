/* Searches the key index for the commit of one transaction. Commits that were made under another
 * identity rule (list of tracingProperties) have digests that cannot be compared, so their messages
 * are read from the log instead. Private to commit_search.c; loop thread only. */
#ifndef BROKER_CORE_TXN_COMMIT_PROBE_H
#define BROKER_CORE_TXN_COMMIT_PROBE_H

#include "broker/core/txn/commit_search.h"

struct commit_question {
    struct name topic;
    uint8_t identity[TRANSACTION_IDENTITY_SIZE];
    struct variant variant;
    uint64_t since_ms; /* How far back to search, in this log's time. */
    /* How many commits in memory have this identity, but a digest that was made under other
     * tracingProperties. */
    uint32_t stale;
    uint32_t own_rule; /* The id of this broker group's tracingProperties when the search began. */
};

/* Receives the result of a search. VERDICT_SEARCHING means that the search failed, and may be
 * repeated. */
typedef void commit_probe_cb(struct broker *broker, enum claim_verdict verdict);

struct commit_probe;

/* Starts a search with a copy of `question`. The search calls done once, never before this returns,
 * and then frees itself. Returns NULL if too many searches are under way. */
struct commit_probe *commit_probe_start(struct broker *broker,
                                        const struct commit_question *question,
                                        commit_probe_cb *done);
/* Cancels the callback of a running search, which still frees itself. Accepts NULL. */
void commit_probe_abandon(struct commit_probe *probe);

#endif
