/* Tables of paged rows (paged.h) that expire by the log's clock; feature level 4.
 *
 * A table has two generations. Rows go to the newer one, and the older one is deleted as a range
 * once all its rows have expired. So expiry costs nothing per row, and only a head per table is
 * resident. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_PAGED_EXPIRING_H
#define BROKER_MACHINE_PAGED_EXPIRING_H

#include "broker/machine/machine_internal.h"

enum { EXPIRING_NAME_MAX = 64, EXPIRING_VALUE_MAX = 256 }; /* Bytes. */

/* A topic's window has the topic's id. */
#define TABLE_PROCESSES (UINT64_MAX - 1)
#define TABLE_JOINS (UINT64_MAX - 2)
#define TABLE_OF_KEYS(topic_id) ((topic_id) | UINT64_C(1) << 62)
#define TABLE_OF_RECALLS(topic_id) ((topic_id) | UINT64_C(1) << 63)

struct expiring_key {
    uint64_t table;
    uint8_t kind; /* The table's user assigns it. */
    struct slice name;
    uint64_t since; /* No earlier entry than the one at this position wrote the row; or 0. */
};

struct expiring_row {
    uint64_t until_ms;
    struct slice value;
};

/* When the last row of a table expires; 0 if there is no such table. Reads no row. */
uint64_t expiring_until_ms(const struct machine *machine, uint64_t table);
/* False if there is none, if it has expired, or after a miss. A value of another size than `size`
 * is corruption. Borrows as paged_get(). */
bool expiring_get(const struct machine *machine, const struct expiring_key *key, size_t size,
                  struct expiring_row *row);
/* For apply; reads nothing. A row must not expire before the one that it replaces. */
void expiring_put(struct machine *machine, const struct expiring_key *key, struct expiring_row row);

/* At the end of an entry. */
void expiring_forget(struct machine *machine);
enum status expiring_load(struct machine *machine, struct slice key, struct slice value);
void expiring_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t expiring_hash(const struct machine *machine);
void expiring_close(struct machine *machine);

#endif
