/* Copies of a replica's data, over loopback: one leader, and replica 2, which copies it, on one
 * loop. */
#ifndef TESTS_UNIT_RAFT_GLUE_NET_FETCH_FIXTURE_H
#define TESTS_UNIT_RAFT_GLUE_NET_FETCH_FIXTURE_H

#include "raft-glue/net/fetch.h"
#include "raft-glue/net/fetch_server.h"
#include "raft-glue/replica_host.h"
#include "tests/support/held_port.h"
#include "tests/support/temp_directory.h"
#include "tests/support/test.h"

enum { ENTRY = 300 * 1024, PATIENCE_MS = 30000 };

struct fixture {
    uv_loop_t loop;
    struct log log;
    struct temp_directory leader_directory;
    struct temp_directory copy_directory;
    struct held_port port;
    struct replica_member self;
    struct replica_host *host;
    struct replica_state state;
    uint64_t applied;
    bool closed;
    bool canceled;
    unsigned images_open;
    unsigned images_opened; /* Ever. */
    unsigned images_ahead;  /* So many of the next ones claim an entry more than there is. */
    struct buf image;       /* As it arrived. */
    bool image_ended;
    size_t cancel_after; /* Pieces of the image; 0: never. */
    bool damaged;        /* The leader said so of itself. */
    bool crowded;        /* Others need what the disk has left. */
};

struct fixture *fixture_open(void);
void fixture_close(struct fixture *f);

/* The leader's host, begun at an applied index; one that has nothing of what the first one had. */
void start_host(struct fixture *f, uint64_t applied);
void stop_host(struct fixture *f);
void start_another_leader(struct fixture *f);

/* Entries of ENTRY bytes, or of `size`, committed and applied. */
void propose(struct fixture *f, unsigned count);
void propose_sized(struct fixture *f, unsigned count, size_t size);

/* Copy all of it, as a member that has voted so; from any member that reaches so far, with a clock
 * in a hurry. Errors: of fetch_run(). */
enum status fetch(struct fixture *f, const struct term_vote_state *state);
enum status fetch_reaching(struct fixture *f, const struct term_vote_state *state, uint64_t reach);

/* Begin to copy by hand, as a member. */
void connect_as(struct fixture *f, struct fetch_client *client, uint64_t member);

/* Open what was copied as replica 2 would. Close both. */
void open_copy(struct fixture *f, struct directory *directory, struct replica_storage *storage);
/* The copy is all that the leader has. */
void assert_whole(struct fixture *f);

/* Set a flag later. Close the timer. */
void set_after(struct fixture *f, uv_timer_t *timer, bool *flag, uint64_t ms);

/* So many more times the disk of the copy has no room for a segment. */
extern unsigned disk_refusals;
/* The loop's time as our own code sees it is so far ahead. */
extern uint64_t skipped_ms;

#endif
