/* A filter stands for a page of the key index (index_page.h): it has 16 bits of each entry's hash,
 * so a search reads only pages that very likely have its key. Pure.
 *
 * Its value: the page's segment (le64), its earliest store time (le64), and a fingerprint (le16)
 * for each entry in the page's order. */
#ifndef BROKER_MACHINE_QUEUES_KEY_FILTER_H
#define BROKER_MACHINE_QUEUES_KEY_FILTER_H

#include "common/base/buf.h"

struct key_filter {
    uint64_t segment;
    uint64_t earliest_ms;
    struct slice fingerprints; /* Borrowed from the value. */
};

/* Appends the filter of packed key entries, of which there is at least one. */
void key_filter_encode(uint64_t segment, struct slice entries, struct buf *out);

/* False if the value is malformed. */
bool key_filter_decode(struct slice value, struct key_filter *filter);

/* False if the page has no entry with this hash. */
bool key_filter_admits(const struct key_filter *filter, uint64_t hash);

/* Was it made of these packed entries? */
bool key_filter_describes(const struct key_filter *filter, struct slice entries);

#endif
