/* RocksDB 9.10 loops for ever on a manifest in which corruption has given a record the type of a
 * recycled log's. This finds such a record first. Blocks; any thread. */
#ifndef COMMON_STORE_KV_ROCKSDB_MANIFEST_H
#define COMMON_STORE_KV_ROCKSDB_MANIFEST_H

#include <stdbool.h>

/* Of the store in that directory. Any other fault is left for RocksDB to describe. */
bool manifest_has_recycled_record(const char *directory);

#endif
