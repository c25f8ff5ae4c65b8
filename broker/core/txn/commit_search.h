/* Finds out which of some transactions this broker group has committed.
 *
 * Memory answers for recent commits. Older ones take a search of the key index, which can outlast
 * any request. So that search goes on by itself, and a repeated question gets its result. Loop
 * thread only. */
#ifndef BROKER_CORE_TXN_COMMIT_SEARCH_H
#define BROKER_CORE_TXN_COMMIT_SEARCH_H

#include "broker/core/read/key_searches.h"

enum { CLAIM_BATCH_MAX = 256 };

/* On the wire, one byte for each transaction of a claim. */
enum claim_verdict {
    VERDICT_GRANTED = 0,
    VERDICT_TAKEN = 1,     /* This group delivers it. */
    VERDICT_SEARCHING = 2, /* Not known yet: ask again. */
    /* These two only for a claim with variants. */
    VERDICT_LATER = 3,    /* A possible twin cannot be compared yet. */
    VERDICT_UNPROVEN = 4, /* A possible twin was delivered, and cannot be compared. */
};

struct commit_search;
typedef void commit_search_cb(struct broker *broker, struct commit_search *search);

/* Embedded by the caller, who fills in the public part and keeps it until done is called. */
struct commit_search {
    struct name topic;
    uint64_t since_ms; /* In this log's time. Much earlier commits need not be found. */
    uint32_t count;
    uint8_t identities[CLAIM_BATCH_MAX][TRANSACTION_IDENTITY_SIZE];
    struct variant variants[CLAIM_BATCH_MAX]; /* Zeroed below feature level 4. */
    uint8_t verdicts[CLAIM_BATCH_MAX];        /* In and out; only VERDICT_GRANTED is looked into. */
    /* private from here */
    struct list link;
    commit_search_cb *done;
    uint64_t deadline_ms;
};

struct commit_searches {
    struct map lookups;  /* By variant_key(), least recently wanted first. Owned. */
    struct list queue;   /* Those of them that have not begun. */
    struct list waiting; /* struct commit_search.link */
    size_t waiting_count;
    struct commit_lookup *running;
    struct commit_probe *probe; /* Of the running one. */
};

void commit_searches_init(struct commit_searches *searches);
/* After key_searches_close(). Ends the searches that wait. */
void commit_searches_close(struct broker *broker);
void commit_searches_tick(struct broker *broker);

/* Calls done once, maybe before it returns, and after about wait_ms at the latest. It never fails:
 * overload, shutdown and an unreadable store all leave VERDICT_SEARCHING. */
void commit_search_start(struct broker *broker, struct commit_search *search, uint64_t wait_ms,
                         commit_search_cb *done);

#endif
