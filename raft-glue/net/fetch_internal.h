/* The state that the full resync (fetch.c) and the resync of the store alone (fetch_store.c)
 * share. */
#ifndef RAFT_GLUE_NET_FETCH_INTERNAL_H
#define RAFT_GLUE_NET_FETCH_INTERNAL_H

#include "raft-glue/net/fetch.h"
#include "raft-glue/net/fetch_client.h"

struct fetch {
    const struct fetch_options *options;
    struct fetch_client client;
    struct segment_log *log;
    /* The current source has sent data or is the leader, so its failure is logged as an
     * interruption. */
    bool begun;
    uint64_t heard_ms;    /* When any source last sent data. */
    uint64_t first_index; /* The first index of the source's log. */
    uint64_t applied;     /* The last entry that the image of the source's store contains. */
    uint64_t bytes;
    uint64_t begun_ms;
    uint64_t told_ms;
    uint64_t told_bytes;
    struct term_vote_state state;
    /* The last error came from this replica's own storage, so another source cannot help. */
    bool local;
    bool waiting_told; /* The wait for free disk space has been logged. */
    bool unfit; /* A received entry does not continue the log that an interrupted resync left. */
};

/* Returns `status`. If that is an error, records that it is local, so that no other source can
 * help. */
enum status fetch_own(struct fetch *fetch, enum status status);
/* Like fetch_client_call(), but only if the disk has space for the response. */
enum status fetch_ask(struct fetch *fetch, enum fetch_type type, uint64_t index,
                      struct fetch_answer *answer);
/* Streams an image of the source's store into the sink that the options name. */
enum status fetch_copy_image(struct fetch *fetch);
/* Make all appended entries durable. Closes the log on an I/O error. */
enum status fetch_write_log(struct fetch *fetch);

/* Makes one attempt to resync the store alone (options->keep_log) from member `from`, over the open
 * connection. */
enum status fetch_store(struct fetch *fetch, uint64_t from);

#endif
