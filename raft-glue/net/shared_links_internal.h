/* Between a group's links and the node's shared ones, and inside of the latter. */
#ifndef RAFT_GLUE_NET_SHARED_LINKS_INTERNAL_H
#define RAFT_GLUE_NET_SHARED_LINKS_INTERNAL_H

#include "common/base/map.h"
#include "raft-glue/net/shared_links.h"
#include "raft-glue/wire/replica_hello.h"
#include "raft-glue/wire/replica_wire.h"

enum {
    SHARED_PEERS_MAX = 256, /* Connections in each direction. */
    /* Notes that wait for one connection; more go over their groups' links. */
    SHARED_OUT_MAX = 8 * GROUPS_PER_NODE_MAX * WIRE_HEADER_SIZE,
    SHARED_READ_SIZE = LIMITS_PICK(16 * 1024, 200),
    SHARED_RETRY_MS = 1000,
};

/* The process at the other end of a link, and one of its Raft ports. */
struct shared_route {
    uint64_t process;
    uint64_t node;
    struct host raft_host;
    const struct name *group; /* Whose port that is. */
};

/* The latest note of each kind for one incoming link; type NOTE_NONE: none. */
struct shared_notes {
    struct wire_note repeat;
    struct wire_note report;
};

/* Zeroed at first, apart from `seat` and `mail.deliver`. */
struct shared_inbox {
    struct loop_seat *seat;
    struct loop_mail mail; /* Posted when a note has come. */
    uint64_t link;         /* 0: it is closed. */
    struct map_node node;
    struct shared_notes notes;
};

/* ---- shared_links.c; from the loop of any group ---- */

uint64_t shared_links_process(const struct shared_links *shared);
/* For a new connection of a link: a number that no other has. */
uint64_t shared_links_name(struct shared_links *shared);

/* False if there is no room or no connection now; one is then made if that is possible. */
WARN_UNUSED bool shared_links_send(struct shared_links *shared, const struct shared_route *route,
                                   const struct wire_header *note);

/* The inbox stays closed if another one has that number. Closing a closed one is harmless. */
void shared_inbox_open(struct shared_links *shared, struct shared_inbox *inbox, uint64_t link);
void shared_inbox_close(struct shared_links *shared, struct shared_inbox *inbox);
struct shared_notes shared_inbox_take(struct shared_links *shared, struct shared_inbox *inbox);

/* Take over a connection whose hello was accepted and is not answered yet, from the close callback
 * of its stream. `copy` is from socket_copy(). */
void shared_links_adopt(struct shared_links *shared, struct node_stream *stream, int copy,
                        uint64_t process);

/* ---- Inside; on the shared loop ---- */

/* Our direction to another process. */
struct shared_peer {
    struct list link;
    struct shared_route route; /* Its group is the next field. */
    struct name group;
    enum { PEER_WANTED, PEER_CONNECTING, PEER_OPEN, PEER_DOWN } state;
    struct buf out;
    struct shared_sender *sender; /* Of the shared loop; NULL while it is wanted. */
};

struct shared_links {
    struct shared_links_options options;
    struct loop_mail mail; /* There is something to send or to adopt. */
    uv_mutex_t lock;       /* For the next five, the peers and the open inboxes. */
    uint64_t names;
    struct map inboxes;
    struct list peers;
    size_t peer_count;
    struct list arrivals;
    struct list receivers; /* Of the shared loop; oldest first. */
};

/* shared_links.c */
void shared_peer_set_open(struct shared_links *shared, struct shared_peer *peer, bool open);
void shared_peer_forget(struct shared_links *shared, struct shared_peer *peer);
/* A note has arrived; one for an unknown link is dropped. */
void shared_links_receive(struct shared_links *shared, const struct wire_note *note);

/* shared_sender.c */
void shared_sender_start(struct shared_links *shared, struct shared_peer *peer);
/* Write whole notes, or drop them. */
void shared_sender_write(struct shared_peer *peer, struct slice bytes);
/* Forgets the peer, too. */
void shared_sender_close(struct shared_peer *peer);

/* shared_receiver.c */
void shared_receiver_start(struct shared_links *shared, struct moved_stream stream,
                           uint64_t process);
void shared_receivers_close(struct shared_links *shared);

#endif
