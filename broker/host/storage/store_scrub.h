/* The scrub verifies the store from disk, a step at a time in the thread pool. Its progress and
 * that of the log's scrub are saved in <group>/scrub, so that both resume after a restart.
 * Corruption shows in kv_damaged(). Loop thread only. */
#ifndef BROKER_HOST_STORAGE_STORE_SCRUB_H
#define BROKER_HOST_STORAGE_STORE_SCRUB_H

#include "common/store/kv.h"

#include <uv.h>

struct group_host;

struct store_scrub {
    uint64_t passes; /* Complete passes over the store since the group was opened. */
    uint64_t bytes;
    uint64_t log_index; /* Where the log's scrub resumes; 0: at the beginning. */

    struct kv_cursor cursor; /* private from here */
    uint64_t due_ms;
    uint64_t pass_bytes;
    uint64_t save_due_ms;
    bool unsaved;
    bool busy;
    enum status status;
    uv_work_t work;
};

/* Loads the saved progress; blocks. Without a valid file both scrubs start over. */
void store_scrub_open(struct group_host *host);
void store_scrub_tick(struct group_host *host, uint64_t now);
/* Whether a tick at that monotonic time may find a step to take. */
bool store_scrub_needs_tick(const struct group_host *host, uint64_t at_ms);
/* The pause after a pass of that length, on a node with that many broker groups. Pure. */
uint64_t store_scrub_rest_ms(uint64_t pass_ms, size_t groups);
/* Saves the progress; blocks. The loop must have ended. */
void store_scrub_close(struct group_host *host);

#endif
