/* A send at a replica that does not lead, and a later send with the same key (decision 0003).
 *
 * The client sends "paid" there. After a timeout it repeats that at the leader and sends "shipped".
 * The replica may be frozen or without a leader meanwhile. A client may also send one-way, or exit
 * without waiting.
 *
 * It assumes that a client times out only at such a replica, that a client which keeps its
 * connection waits longer than leaderWaitMs, and that the network delays nothing for as long.
 * -DFAULT=NAME plants a fault. */

#define FREEZE_IS_NOT_NOTICED 1
#define CLOSED_CONNECTION_IS_IGNORED 2
#define ONE_WAY_IS_DROPPED 3
#define EVERY_ORPHAN_IS_DROPPED 4
#ifndef FAULT
#define FAULT 0
#endif

mtype = { unsent, in_socket, in_batch, logged, dropped };

mtype paid = unsent;
bool one_way;
bool closed;
bool exited;  /* Without waiting, and so without repeating anything. */
bool shipped; /* It is in the log. */

bool frozen;
bool thawing; /* The replica has seen a gap in its time, and has not read its sockets since. */
bool has_leader = true;
bool stale; /* The batch is from before the end of the last thaw. */
bool held;  /* The batch has waited for a leader. */

#define WAITING (paid == in_socket || paid == in_batch)

active proctype client() {
end:
    do
    :: d_step { paid == unsent -> paid = in_socket }
    :: d_step { paid == unsent -> paid = in_socket; one_way = true }
    :: d_step { WAITING && !shipped -> exited = true; closed = true }
    /* Java closes the connection at a timeout, and Go keeps it. */
    :: d_step { WAITING && !one_way && !exited && (frozen || held) -> closed = true; shipped = true }
    :: d_step { WAITING && !one_way && !exited && frozen -> shipped = true }
    od
}

active proctype replica() {
end:
    do
    :: d_step { !frozen -> frozen = true }
    :: d_step { frozen -> frozen = false; thawing = true; stale = paid == in_batch }
    :: d_step { !frozen && thawing && paid != in_socket -> thawing = false }
    :: d_step { has_leader = !has_leader }

    :: d_step { !frozen && paid == in_socket -> paid = in_batch; stale = thawing }
    :: d_step { !frozen && paid == in_batch && !has_leader -> held = true }
    :: d_step {
        !frozen && paid == in_batch && has_leader ->
        if
        :: (!one_way || FAULT == ONE_WAY_IS_DROPPED) &&
           ((stale && FAULT != FREEZE_IS_NOT_NOTICED) ||
            (closed && (held || FAULT == EVERY_ORPHAN_IS_DROPPED) &&
             FAULT != CLOSED_CONNECTION_IS_IGNORED)) ->
            paid = dropped;
            assert(!one_way);
            assert(stale || held) /* A healthy replica stores what an exiting client has sent. */
        :: else ->
            paid = logged;
            assert(!shipped)
        fi
    }
    od
}
