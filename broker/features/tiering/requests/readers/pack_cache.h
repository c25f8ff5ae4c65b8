/* Ranges of packs (broker/features/tiering/state/pack.h), loaded off the loop into a cache of
 * bounded size.
 *
 * Only bytes that match their checksum enter it. Those who wait hold none of the room that reads of
 * the log or the store need. After a failure of the archive, requests fail at once until a read in
 * the background succeeds. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_READERS_PACK_CACHE_H
#define BROKER_FEATURES_TIERING_REQUESTS_READERS_PACK_CACHE_H

#include "broker/features/tiering/state/packs.h"

struct broker;
struct pack_cache;

enum { PACK_WAIT_MAX_MS = 10000 }; /* As COLD_READS_WAIT_MAX_MS. */

/* Embedded by whoever waits, and kept until done() is called. */
struct pack_wait {
    /* The bytes are borrowed until it returns. Errors as pack_fetch(). */
    void (*done)(struct pack_wait *wait, enum status status, struct slice bytes);
    size_t held;          /* Bytes of memory that waiting costs. */
    uint64_t deadline_ms; /* Monotonic; 0: PACK_WAIT_MAX_MS from now. */
    struct list link;     /* private */
    uint64_t until_ms;    /* private */
};

/* The bytes are borrowed until the next fetch. False if they are not in the cache. */
bool pack_cached(struct pack_cache *cache, uint64_t pack_id, struct pack_range range,
                 struct slice *bytes);
/* The same, or else STATUS_PENDING: wait->done() is called later.
 * Errors: STATUS_NOT_FOUND  the state no longer has the pack; STATUS_HISTORY_UNAVAILABLE,
 *         STATUS_HISTORY_CORRUPT, STATUS_OVERLOADED, STATUS_SHUTTING_DOWN; those of the store. */
WARN_UNUSED enum status pack_fetch(struct pack_cache *cache, uint64_t pack_id,
                                   struct pack_range range, struct pack_wait *wait,
                                   struct slice *bytes);
/* Queues the load of a range of the archive. False if the cache has it or its load, or would have
 * to evict one which is in use. */
bool pack_prefetch(struct pack_cache *cache, uint64_t pack_id, struct pack_range range);
/* Must follow a series of prefetches. Ranges that lie next to each other share a request. */
void pack_cache_start(struct pack_cache *cache);
/* A reader has reached the end of this range: it is the first to go. */
void pack_finished(struct pack_cache *cache, uint64_t pack_id, struct pack_range range);

#endif
