/* One connection from a node to each other node, which carries the heartbeats of all their idle
 * groups together (decision 0081).
 *
 * It carries only notes (replica_wire.h), such as "repeat the last message of this group's own
 * link", and it may lose any of them. It has a loop of its own, so no group can hold it up. */
#ifndef RAFT_GLUE_NET_SHARED_LINKS_H
#define RAFT_GLUE_NET_SHARED_LINKS_H

#include "common/base/log.h"
#include "common/base/slice.h"
#include "common/loops/loop_pool.h"
#include "common/net/node_stream.h"

struct shared_links;

/* Everything here is borrowed until shared_links_free(). */
struct shared_links_options {
    uv_loop_t *loop;
    struct loop_seat *seat;
    const struct log *log;
    /* The TLS state that belongs to `loop`; NULL if there is no cluster key. */
    struct node_tls *tls;
    uint64_t self;
    struct slice cluster;
    /* A random, nonzero id that tells this process from others of the same node. */
    uint64_t process;
};

/* Call new, close and free on the thread of options.loop. Close after every replica has closed, and
 * free once the loop has ended. */
struct shared_links *shared_links_new(const struct shared_links_options *options);
void shared_links_close(struct shared_links *shared);
void shared_links_free(struct shared_links *shared);

#endif
