/* Tables of paged rows (paged.h) that expire by the log's clock; feature level 4.
 *
 * A table has two generations. New rows go to the newer one, and the older one is deleted as a
 * single range once all its rows have expired. Expiry therefore costs nothing per row, and only a
 * small header per table stays in memory. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_PAGED_EXPIRING_H
#define BROKER_MACHINE_PAGED_EXPIRING_H

#include "broker/machine/machine_internal.h"

/* Size limits of a row's name and value, in bytes. */
enum { EXPIRING_NAME_MAX = 64, EXPIRING_VALUE_MAX = 256 };

/* The ids of tables. A topic's deduplication window uses the topic's id as its table id. */
#define TABLE_PROCESSES (UINT64_MAX - 1)
#define TABLE_JOINS (UINT64_MAX - 2)
#define TABLE_REMEDIES (UINT64_MAX - 3)
#define TABLE_OF_KEYS(topic_id) ((topic_id) | UINT64_C(1) << 62)
#define TABLE_OF_RECALLS(topic_id) ((topic_id) | UINT64_C(1) << 63)

struct expiring_key {
    uint64_t table;
    /* Separates kinds of rows within a table; the code that owns the table assigns the values. */
    uint8_t kind;
    struct slice name;
    /* A log position before which the row cannot have been written, or 0. It can save a read of the
     * store. */
    uint64_t since;
};

struct expiring_row {
    uint64_t until_ms;
    struct slice value;
};

/* Returns when the last row of a table expires, or 0 if there is no such table. Reads no paged
 * rows. */
uint64_t expiring_until_ms(const struct machine *machine, uint64_t table);
/* Finds a row. Returns false if there is none, if it has expired, or after a cache miss. A value
 * whose size is not `size` counts as corruption. Borrows as paged_get(). */
bool expiring_get(const struct machine *machine, const struct expiring_key *key, size_t size,
                  struct expiring_row *row);
/* Writes a row, and reads nothing. Only apply may call it. The row must not expire before the row
 * that it replaces. */
void expiring_put(struct machine *machine, const struct expiring_key *key, struct expiring_row row);

/* Deletes generations whose rows have all expired. Call at the end of each entry. */
void expiring_forget(struct machine *machine);
enum status expiring_load(struct machine *machine, struct slice key, struct slice value);
void expiring_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t expiring_hash(const struct machine *machine);
void expiring_close(struct machine *machine);

#endif
