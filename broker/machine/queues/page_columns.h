/* The stored form of a page (index_page.h) or a row of outcomes. Its entries differ little in most
 * fields, so each field is a column of differences to its least value, in as few bytes as the
 * largest needs. That takes a third of the space, and less time than to write the rest. Pure.
 *
 * For each field its width (u8) and least value (le64); then the columns, little-endian; then 7
 * zeros, so that any value can be loaded as 8 bytes. The first column is at least a byte wide, so
 * the size gives the number of entries. A body's position is stored as its distance back. */
#ifndef BROKER_MACHINE_QUEUES_PAGE_COLUMNS_H
#define BROKER_MACHINE_QUEUES_PAGE_COLUMNS_H

#include "common/base/buf.h"

/* Whose packed entries (rows.h) a page has. */
enum page_kind { PAGE_OF_QUEUE, PAGE_OF_KEYS, PAGE_OF_OUTCOMES };

/* Appends the stored form of the entries, of which there is at least one. */
void page_columns_encode(enum page_kind kind, struct slice entries, struct buf *out);

/* Appends the entries; false, and nothing, if the value is malformed. */
bool page_columns_decode(enum page_kind kind, struct slice value, struct buf *out);

#endif
