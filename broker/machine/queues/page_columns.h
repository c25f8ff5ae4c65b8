/* The stored form of an index page (index_page.h) or a row of transaction outcomes. Their entries
 * differ little in most fields, so each field is stored as a column of differences from its lowest
 * value, in as few bytes as the largest difference needs. That takes a third of the space, and
 * costs less time than it saves in writing. Pure.
 *
 * The format: for each field, its width (u8) and lowest value (le64); then the columns,
 * little-endian; then 7 zero bytes, so that any value can be loaded as 8 bytes. The first column is
 * at least one byte wide, so the total size gives the number of entries. A body's position is
 * stored as its distance back from the entry's position. */
#ifndef BROKER_MACHINE_QUEUES_PAGE_COLUMNS_H
#define BROKER_MACHINE_QUEUES_PAGE_COLUMNS_H

#include "common/base/buf.h"

/* The type of the packed entries (rows.h) in a page. */
enum page_kind { PAGE_OF_QUEUE, PAGE_OF_KEYS, PAGE_OF_OUTCOMES };

/* Appends the stored form of `entries`, which must hold at least one entry. */
void page_columns_encode(enum page_kind kind, struct slice entries, struct buf *out);

/* Appends the decoded entries to `out`. Returns false, and appends nothing, if the value is
 * malformed. */
bool page_columns_decode(enum page_kind kind, struct slice value, struct buf *out);

#endif
