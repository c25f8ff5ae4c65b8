/* Start-time fair queueing of a loop's time (Goyal, Vin and Cheng). A request is charged what it
 * took, so every kind of request is covered without an estimate of its cost.
 *
 * Among thousands of busy connections, a fair share comes seconds late. So half of the time goes
 * first to those with the fewest requests waiting, and urgent requests are not counted. */
#include "common/base/limits.h"
#include "common/base/min_max.h"
#include "common/net/conn_internal.h"
#include "common/remoting/frame_peek.h"

#include <stdlib.h>

enum {
    /* The time that requests get in one loop iteration. The last request that began may run
     * over. */
    ITERATION_NS = 4 * 1000 * 1000,
    QUANTUM_NS = 1000 * 1000, /* The time that one connection gets in one loop iteration. */
    /* The least time that a request is charged, because the simulator's clock stands still while
     * code runs. */
    REQUEST_MIN_NS = LIMITS_PICK(1, 100 * 1000),
    TRUSTED_WEIGHT = 16,
    /* Closes in one loop iteration. Closing a whole fleet at once outlasts an election timeout. */
    CLOSES_MAX = LIMITS_PICK(128, 2),
    /* Writes in one loop iteration, of new output and again of postponed output. One request can
     * give thousands of connections something to write. */
    WRITES_MAX = LIMITS_PICK(256, 4),
    SHORTEST_MAX = 128, /* Connections that one loop iteration serves for their short backlog. */
};

/* The order in which waiting handshakes are served. */
enum handshake_rank {
    RANK_NODE,  /* A follower forwards the sends of all its clients. */
    RANK_BEGUN, /* The work that it has taken is lost if its client gives up. */
    RANK_NEW,   /* Newest first, because in a long line the oldest are about to give up. */
};

struct conn_turns {
    /* Starts each iteration's accounting. Active from the first request until an iteration begins
     * with no connection waiting. */
    uv_idle_t next;
    struct heap waiting;   /* Those in CONN_AWAITS_TURN, by their served time, */
    struct heap shortest;  /* and by backlog_of(), if the share knows urgent requests. */
    struct heap hung_up;   /* Those in CONN_AWAITS_CLOSE. */
    struct heap greeting;  /* Those in CONN_AWAITS_HANDSHAKE, by their rank. */
    struct conn *greeted;  /* The one of those that is being served. */
    size_t closes;         /* Closes in this loop iteration. */
    struct list unwritten; /* Those whose write was postponed, oldest first. */
    size_t writes;         /* Of new output in this loop iteration. */
    uint64_t sequence;
    uint64_t iteration;
    uint64_t spent_ns; /* Time spent on requests in this loop iteration. */
    /* The floor for each connection's served time, so that an idle connection earns no credit. */
    uint64_t virtual_ns;
    uint64_t highest_ns;
};

/* Counts the whole requests in a connection's buffer that are not urgent. All those of a node are
 * urgent, since it acts for many clients. */
static uint64_t backlog_of(const struct conn *conn)
{
    struct slice rest = slice_from(buf_slice(&conn->in), conn->in_start);
    uint64_t count = 0;
    for (int32_t code = 0; !conn->trusted && frame_peek(&rest, &code);) {
        count += !conn->share->is_urgent(code);
    }
    return count;
}

static void serve(struct conn *conn)
{
    ASSERT(conn->input == CONN_AWAITS_TURN);
    conn_turn_cancel(conn);
    conn_resume_input(conn);
}

/* Chooses them all first, or one that always has more to send would hide those behind it. */
static void serve_shortest(struct conn_turns *turns)
{
    struct heap_node *chosen[SHORTEST_MAX];
    size_t count = heap_find_due(&turns->shortest, UINT64_MAX, SHORTEST_MAX, chosen);
    for (size_t i = 0; i < count && turns->spent_ns < ITERATION_NS / 2; i++) {
        if (heap_linked(chosen[i])) { // Another one's request may have closed it.
            serve(CONTAINER_OF(chosen[i], struct conn, turn.by_backlog));
        }
    }
}

/* Handshakes have time of their own, since a step takes several milliseconds with some curves and
 * keys. */
static void serve_handshakes(struct conn_turns *turns)
{
    uint64_t end_ns = uv_hrtime() + ITERATION_NS;
    do {
        turns->greeted = CONTAINER_OF(heap_first(&turns->greeting), struct conn, in_line);
        conn_turn_cancel(turns->greeted);
        conn_take_input(turns->greeted);
    } while (turns->greeting.count > 0 && uv_hrtime() < end_ns);
    turns->greeted = NULL;
}

static void on_iteration(uv_idle_t *idle)
{
    struct conn_turns *turns = idle->data;
    uint64_t end = turns->sequence;
    turns->iteration++;
    turns->spent_ns = 0;
    for (turns->closes = 0; turns->closes < CLOSES_MAX && turns->hung_up.count > 0;
         turns->closes++) {
        struct conn *conn = CONTAINER_OF(heap_first(&turns->hung_up), struct conn, in_line);
        conn_close(conn, conn->why);
    }
    turns->writes = 0;
    for (size_t i = 0; i < WRITES_MAX && !list_empty(&turns->unwritten); i++) {
        conn_flush(CONTAINER_OF(list_pop(&turns->unwritten), struct conn, turn.unwritten));
    }
    if (turns->waiting.count == 0 && turns->closes == 0 && list_empty(&turns->unwritten)) {
        turns->virtual_ns = turns->highest_ns;
        if (turns->greeting.count == 0) {
            uv_idle_stop(idle);
        }
    }
    if (turns->greeting.count > 0) {
        serve_handshakes(turns);
    }
    if (turns->shortest.count > 0) {
        serve_shortest(turns);
    }
    struct heap_node *first;
    while (turns->spent_ns < ITERATION_NS && (first = heap_first(&turns->waiting)) != NULL &&
           first->tie < end) {
        turns->virtual_ns = u64_max(turns->virtual_ns, first->due);
        serve(CONTAINER_OF(first, struct conn, in_line));
    }
}

struct conn_turns *conn_turns_open(uv_loop_t *loop)
{
    struct conn_turns *turns = mem_zalloc(sizeof *turns);
    ASSERT(uv_idle_init(loop, &turns->next) == 0);
    turns->next.data = turns;
    list_init(&turns->unwritten);
    return turns;
}

static void on_closed(uv_handle_t *handle)
{
    struct conn_turns *turns = handle->data;
    heap_close(&turns->waiting);
    heap_close(&turns->shortest);
    heap_close(&turns->hung_up);
    heap_close(&turns->greeting);
    free(turns);
}

void conn_turns_close(struct conn_turns *turns)
{
    ASSERT(turns->waiting.count == 0 && list_empty(&turns->unwritten));
    uv_close((uv_handle_t *)&turns->next, on_closed);
}

void conn_turn_cancel(struct conn *conn)
{
    if (conn->input == CONN_AWAITS_TURN) {
        heap_remove(&conn->share->turns->waiting, &conn->in_line);
        heap_remove(&conn->share->turns->shortest, &conn->turn.by_backlog);
    } else if (conn->input == CONN_AWAITS_CLOSE) {
        heap_remove(&conn->share->turns->hung_up, &conn->in_line);
    } else if (conn->input == CONN_AWAITS_HANDSHAKE) {
        heap_remove(&conn->share->turns->greeting, &conn->in_line);
    } else {
        return;
    }
    conn_move_input(conn, CONN_FLOWING);
}

static enum handshake_rank rank_of(const struct conn *conn)
{
    if (tls_names_cluster_key(conn->tls,
                              buf_slice(conn->session == NULL ? &conn->in : &conn->encrypted))) {
        return RANK_NODE;
    }
    return conn->session == NULL ? RANK_NEW : RANK_BEGUN;
}

bool conn_turn_defers_handshake(struct conn *conn)
{
    if (conn->share == NULL || conn->share->turns->greeted == conn) {
        return false;
    }
    if (conn->input == CONN_FLOWING) {
        struct conn_turns *turns = conn->share->turns;
        uv_idle_start(&turns->next, on_iteration);
        conn_move_input(conn, CONN_AWAITS_HANDSHAKE);
        enum handshake_rank rank = rank_of(conn);
        uint64_t arrival = turns->sequence++;
        heap_put(&turns->greeting, &conn->in_line, rank,
                 rank == RANK_NEW ? UINT64_MAX - arrival : arrival);
    }
    return true;
}

bool conn_turn_defers_close(struct conn *conn, enum status why)
{
    if (conn->share == NULL || !conn->accepted || conn->trusted || conn->input != CONN_FLOWING) {
        return false;
    }
    struct conn_turns *turns = conn->share->turns;
    uv_idle_start(&turns->next, on_iteration);
    if (turns->closes < CLOSES_MAX) {
        turns->closes++;
        return false;
    }
    conn_move_input(conn, CONN_AWAITS_CLOSE);
    conn->why = why;
    heap_put(&turns->hung_up, &conn->in_line, 0, turns->sequence++);
    return true;
}

bool conn_turn_defers_write(struct conn *conn)
{
    if (conn->share == NULL || conn->share->count <= WRITES_MAX || conn->trusted) {
        return false;
    }
    struct conn_turns *turns = conn->share->turns;
    uv_idle_start(&turns->next, on_iteration);
    if (turns->writes < WRITES_MAX) {
        turns->writes++;
        return false;
    }
    if (!list_linked(&conn->turn.unwritten)) {
        list_append(&turns->unwritten, &conn->turn.unwritten);
    }
    return true;
}

void conn_close_in_turn(struct conn *conn, enum status why)
{
    conn_turn_cancel(conn);
    if (conn_turn_defers_close(conn, why)) {
        conn_update_reading(conn);
    } else {
        conn_close(conn, why);
    }
}

bool conn_turn_begin(struct conn *conn)
{
    if (conn->share == NULL) {
        return true;
    }
    struct conn_turns *turns = conn->share->turns;
    ASSERT(conn->input == CONN_FLOWING);
    uv_idle_start(&turns->next, on_iteration);
    if (conn->turn.iteration != turns->iteration) {
        conn->turn.iteration = turns->iteration;
        conn->turn.spent_ns = 0;
    }
    conn->turn.served_ns = u64_max(conn->turn.served_ns, turns->virtual_ns);
    uint64_t quantum_ns = conn->trusted ? ITERATION_NS : QUANTUM_NS;
    if (turns->spent_ns >= ITERATION_NS || conn->turn.spent_ns >= quantum_ns) {
        conn_move_input(conn, CONN_AWAITS_TURN);
        heap_put(&turns->waiting, &conn->in_line, conn->turn.served_ns, turns->sequence);
        if (conn->share->is_urgent != NULL) {
            heap_put(&turns->shortest, &conn->turn.by_backlog, backlog_of(conn), turns->sequence);
        }
        turns->sequence++;
        return false;
    }
    conn->turn.turns = turns;
    if (conn->turn.began_ns == 0) {
        conn->turn.began_ns = uv_hrtime();
    }
    return true;
}

void conn_turn_end(struct conn *conn)
{
    // This is safe even if the request has closed the connection: the loop frees neither the
    // connection nor the scheduler during this call.
    struct conn_turns *turns = conn->turn.turns;
    if (turns == NULL) {
        return;
    }
    uint64_t began_ns = conn->turn.began_ns;
    conn->turn.began_ns = uv_hrtime();
    uint64_t took_ns = u64_max(conn->turn.began_ns, began_ns + REQUEST_MIN_NS) - began_ns;
    conn->turn.turns = NULL;
    conn->turn.spent_ns += took_ns;
    conn->turn.served_ns += conn->trusted ? took_ns / TRUSTED_WEIGHT : took_ns;
    turns->spent_ns += took_ns;
    turns->highest_ns = u64_max(turns->highest_ns, conn->turn.served_ns);
}
