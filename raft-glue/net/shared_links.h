/* One connection from a node to each other node, which carries the heartbeats of all their idle
 * groups together (docs/decisions/0081).
 *
 * It carries only notes (replica_wire.h), which say "as before" of a group's own link, and it may
 * lose any of them. It has a loop of its own, so no group can hold it up. */
#ifndef RAFT_GLUE_NET_SHARED_LINKS_H
#define RAFT_GLUE_NET_SHARED_LINKS_H

#include "common/base/log.h"
#include "common/base/slice.h"
#include "common/loops/loop_pool.h"
#include "common/net/node_stream.h"

struct shared_links;

/* Everything is borrowed for life. */
struct shared_links_options {
    uv_loop_t *loop;
    struct loop_seat *seat;
    const struct log *log;
    struct node_tls *tls; /* Of that loop; NULL: there is no cluster key. */
    uint64_t self;
    struct slice cluster;
    uint64_t process; /* Random and not 0: it tells this process from others of the same node. */
};

/* On the thread of that loop, all three. Close after every replica has closed, and free once the
 * loop has ended. */
struct shared_links *shared_links_new(const struct shared_links_options *options);
void shared_links_close(struct shared_links *shared);
void shared_links_free(struct shared_links *shared);

#endif
