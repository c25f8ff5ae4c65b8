/* Gives copies of a replica's data to members that lack it: the machine's state and the committed
 * part of the log, over FETCH connections (fetch_wire.h). A leader gives them to all, another
 * member to those who need no more than what it knows to be committed.
 *
 * A copy ends with what was committed when it began: the rest comes as to any member. The log is
 * not cut where a copy has got to or behind that, as long as its connection lasts. At most `rate`
 * bytes a second leave, all copies together. Loop thread only. */
#ifndef RAFT_GLUE_NET_FETCH_SERVER_H
#define RAFT_GLUE_NET_FETCH_SERVER_H

#include "common/loops/loop_pool.h"
#include "common/net/node_stream.h"
#include "raft-glue/fetch_image.h"
#include "raft-glue/replica/replica.h"
#include "raft-glue/wire/fetch_wire.h"

#include <uv.h>

enum { FETCH_SESSIONS_MAX = 2 };

struct fetch_server;
struct fetch_session;

struct fetch_server_options {
    uv_loop_t *loop;
    struct loop_seat *seat; /* May be NULL. */
    const struct log *log;
    struct replica *replica;
    struct replica_storage *storage;
    struct image_source source;
    uint64_t rate; /* Bytes a second; 0: as fast as it goes. */
    /* Entries to be copied, from this one on, are damaged on disk. */
    void (*on_damage)(void *context, uint64_t index);
    void *context;
    void (*on_idle)(void *context); /* After close: no session is left. */
};

struct fetch_server *fetch_server_new(const struct fetch_server_options *options);

/* Take no more sessions. Frees itself when the last has ended, then on_idle() is called, maybe
 * from in here. */
void fetch_server_close(struct fetch_server *server);

/* Begin to serve a member over a connection, which is borrowed until fetch_session_end(). NULL:
 * there are too many. */
struct fetch_session *fetch_session_begin(struct fetch_server *server, struct node_stream *stream,
                                          uint64_t member);

/* Bytes of requests. false: it says nothing sensible, end it. */
bool fetch_session_take(struct fetch_session *session, struct slice bytes);

/* Has it asked nothing for so long that the log is not to be kept for it any more? End it: an
 * interrupted copy goes on later. */
bool fetch_session_silent(const struct fetch_session *session);

/* The connection is being closed. Accepts NULL. */
void fetch_session_end(struct fetch_session *session);

#endif
