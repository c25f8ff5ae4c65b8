/* The nodes that have recently asked this nameserver for the brokers of their cluster. A node that
 * cannot start registers nothing, so `raftmq doctor` finds it here. Pure. */
#ifndef NAMESERVER_CALLERS_H
#define NAMESERVER_CALLERS_H

#include "common/base/buf.h"
#include "common/base/cluster/host.h"

enum { CALLERS_MAX = 8, CALLER_MEMORY_MS = 120 * 1000 };

/* The nodes that have called recently. A zeroed struct is empty. */
struct callers {
    struct caller {
        /* The node's IP address and first client port; port 0 marks a free slot. */
        struct host address;
        uint64_t heard_ms; /* When the node last called, in monotonic time. */
    } at[CALLERS_MAX];
};

/* Records a call. A new caller replaces the one that was heard from longest ago. */
void callers_note(struct callers *callers, struct host address, uint64_t now_ms);

/* Appends the addresses of the recent callers, separated by semicolons. */
void callers_list(const struct callers *callers, uint64_t now_ms, struct buf *out);

#endif
