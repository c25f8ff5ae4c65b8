/* A filter summarizes one page of the key index (index_page.h). It keeps 16 bits of each entry's
 * hash, so a search reads only the pages that very likely have its key. Pure.
 *
 * Its value is the page's segment (le64), the page's earliest store time (le64), and a fingerprint
 * (le16) for each entry in the page's order. */
#ifndef BROKER_MACHINE_QUEUES_KEY_FILTER_H
#define BROKER_MACHINE_QUEUES_KEY_FILTER_H

#include "common/base/buf.h"

struct key_filter {
    uint64_t segment;
    uint64_t earliest_ms;
    struct slice fingerprints; /* Borrowed from the decoded value. */
};

/* Appends the filter for `entries`, which holds one or more packed key entries. */
void key_filter_encode(uint64_t segment, struct slice entries, struct buf *out);

/* False if the value is malformed. */
bool key_filter_decode(struct slice value, struct key_filter *filter);

/* Returns false if the page certainly has no entry with this hash. */
bool key_filter_admits(const struct key_filter *filter, uint64_t hash);

/* True if the filter matches these packed entries, as it does if it was built from them. */
bool key_filter_describes(const struct key_filter *filter, struct slice entries);

#endif
