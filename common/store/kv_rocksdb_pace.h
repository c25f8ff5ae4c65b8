/* Paces the writes of RocksDB's flushes and compactions. Private to common/store; any thread. */
#ifndef COMMON_STORE_KV_ROCKSDB_PACE_H
#define COMMON_STORE_KV_ROCKSDB_PACE_H

#include "common/base/list.h"
#include "common/base/process/io_pacer.h"

#include <sys/types.h>

/* The most bytes that a paced write puts ahead of a log's sync. */
enum { PACE_PIECE_SIZE = 256 * 1024 };

/* Valid when zeroed. */
struct paced_store {
    struct list link;
    dev_t device;
    struct io_pacer *pacer;
};

/* Has all stores of this process on the file system of `path` write through the pacer, until
 * pace_end(). The pacer must outlive them all. */
void pace_begin(struct paced_store *store, const char *path, struct io_pacer *pacer);
void pace_end(struct paced_store *store);

#endif
