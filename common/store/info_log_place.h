/* A place in memory for RocksDB's info log. RocksDB aborts at the second write to that log which
 * finds the disk full, and its C API cannot turn the log off. Any thread. */
#ifndef COMMON_STORE_INFO_LOG_PLACE_H
#define COMMON_STORE_INFO_LOG_PLACE_H

#include <stdbool.h>

struct info_log_place {
    char path[32];
};

/* Makes an empty directory for the store at `store_path`. False if this host has no such place. */
bool info_log_place_open(struct info_log_place *place, const char *store_path);
/* Deletes it. RocksDB keeps its open file. */
void info_log_place_close(const struct info_log_place *place);

#endif
