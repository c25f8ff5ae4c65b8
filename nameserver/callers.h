/* The nodes that have recently asked this nameserver for the brokers of their cluster. A node that
 * cannot start registers nothing, so `raftmq doctor` finds it here. Pure. */
#ifndef NAMESERVER_CALLERS_H
#define NAMESERVER_CALLERS_H

#include "common/base/buf.h"
#include "common/base/host.h"

enum { CALLERS_MAX = 8, CALLER_MEMORY_MS = 120 * 1000 };

/* Zeroed: empty. */
struct callers {
    struct caller {
        struct host address; /* Of its first client port; port 0: the place is free. */
        uint64_t heard_ms;   /* Monotonic. */
    } at[CALLERS_MAX];
};

/* Takes the place of the one that was heard longest ago. */
void callers_note(struct callers *callers, struct host address, uint64_t now_ms);

/* Appends their addresses, separated by semicolons. */
void callers_list(const struct callers *callers, uint64_t now_ms, struct buf *out);

#endif
