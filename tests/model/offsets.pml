/* One reset of one queue's offset, under two push consumers (docs/reference/offsets.md).
 *
 * The old consumer hangs at any message, has prefetched to any later one, and never drops a message.
 * The new one begins at the group's offset after the reset. Either may lose its connection, and
 * with it the broker's note. A commit may be under way for any time, also across the reset.
 * -DFAULT=NAME plants a fault. */

#define SKIP_IS_NOT_GUARDED 1
#define REPLAY_IS_NOT_GUARDED 2
#define ANY_PULL_FOLLOWS 3
#define CARRIED_OFFSET_IS_FORGOTTEN 4
#define PULLED_RANGE_IS_NO_EVIDENCE 5
#ifndef FAULT
#define FAULT 0
#endif

#define END 3
#define NONE 9
#define OLD 0
#define NEW 1

byte offset, from, target;
bool was_reset, held;

byte next[2] = NONE, finished[2];
byte under_way[2] = NONE;
bool follows[2]; /* Of the commit under way. */

/* The broker's note on each connection. */
bool followed[2];
byte first[2] = NONE, pulled[2], carried[2];
bool reconnected;

#define UNDOES(x) ((FAULT != SKIP_IS_NOT_GUARDED && x < target) || \
                   (FAULT != REPLAY_IS_NOT_GUARDED && from > target && x >= from))

inline pull(c) {
    if
    :: held && next[c] != offset -> next[c] = offset
    :: else ->
        held = false;
        if
        :: was_reset && first[c] == NONE ->
            first[c] = next[c];
            carried[c] = (FAULT == CARRIED_OFFSET_IS_FORGOTTEN -> NONE : finished[c]);
            followed[c] = followed[c] || FAULT == ANY_PULL_FOLLOWS
        :: else
        fi;
        next[c] = (next[c] < END -> next[c] + 1 : END);
        pulled[c] = next[c]
    fi
}

inline commit(c) {
    followed[c] = was_reset && (followed[c] ||
        (held -> finished[c] == offset : !UNDOES(finished[c])) ||
        (FAULT != PULLED_RANGE_IS_NO_EVIDENCE && finished[c] > first[c] &&
         finished[c] <= pulled[c] && (finished[c] != carried[c] || finished[c] == END)));
    under_way[c] = finished[c];
    follows[c] = followed[c]
}

inline apply(c) {
    if
    :: (held -> under_way[c] != offset : UNDOES(under_way[c]) && !follows[c]) ->
        /* A correct consumer is never ignored on the connection that it has pulled over. */
        assert(c == OLD || reconnected)
    :: else ->
        offset = under_way[c];
        held = false;
        from = (offset >= from -> target : from)
    fi;
    under_way[c] = NONE;
    /* No skipped message returns, and no replayed one is skipped. */
    assert(!was_reset || (offset >= target && offset <= finished[NEW]))
}

proctype consumer(byte c) {
end:
    do
    :: d_step { pull(c) }
    :: d_step { under_way[c] == NONE -> commit(c) }
    :: d_step { under_way[c] != NONE -> apply(c) }
    :: d_step { c == NEW && finished[c] < next[c] -> finished[c]++ }
    :: d_step { followed[c] = false; first[c] = NONE; reconnected = reconnected || c == NEW }
    od
}

init {
    atomic {
        select(offset : 0 .. END - 1);
        next[OLD] = offset;
        finished[OLD] = offset;
        run consumer(OLD)
    };
    atomic {
        select(target : 0 .. END);
        from = offset;
        offset = target;
        was_reset = true;
        held = true;
        next[NEW] = target;
        finished[NEW] = target;
        run consumer(NEW)
    }
}
