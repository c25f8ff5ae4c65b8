/* Keeps RocksDB's info log off the disk. RocksDB aborts at the second write to that log which finds
 * the disk full, and its C API cannot turn the log off. Any thread. */
#ifndef COMMON_STORE_INFO_LOG_PLACE_H
#define COMMON_STORE_INFO_LOG_PLACE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

struct info_log_place {
    char path[PATH_MAX];  /* For db_log_dir, */
    size_t max_file_size; /* and for max_log_file_size. */
    int memory;           /* A descriptor, or -1. */
};

/* Makes a directory for the store at `store_path`, which exists. False if that fails; errno is then
 * ENOSPC or EDQUOT if the disk is full. */
bool info_log_place_open(struct info_log_place *place, const char *store_path);
/* Deletes it. RocksDB keeps its open file. */
void info_log_place_close(const struct info_log_place *place);

#endif
