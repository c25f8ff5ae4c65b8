/* The index entries in packs that an attempt (store_reads.h) has missed. Once loaded they stay with
 * it, without their messages, so it makes progress whatever the cache holds. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_READERS_BLOCK_FETCH_H
#define BROKER_FEATURES_TIERING_REQUESTS_READERS_BLOCK_FETCH_H

#include "broker/features/tiering/state/history.h"
#include "broker/machine/store_access.h"

struct broker;

/* For machine_events.pack_entries; the context is the broker. */
enum status block_fetch_entries(void *context, struct index_scope *scope,
                                const struct pack_run *run, struct slice *entries);

/* Loads what the last attempt missed. True: done() is called later; false: there is nothing to wait
 * for. Accepts NULL. `held`: further bytes that waiting costs. */
bool block_fetch_start(struct broker *broker, struct block_fetch *fetch, size_t held,
                       void (*done)(struct broker *broker, void *context), void *context);
/* Both accept NULL. */
size_t block_fetch_size(const struct block_fetch *fetch);
void block_fetch_free(struct block_fetch *fetch);

/* machine_queue_read() for a consumer, within an attempt: it also reads ahead in history. A scan
 * that has `advanced` does not wait for history, and gets no entry instead. */
WARN_UNUSED enum status queue_scan(struct broker *broker, const struct queue *queue, int64_t offset,
                                   bool advanced, uint32_t max, struct index_entry *entries,
                                   uint32_t *count);

#endif
