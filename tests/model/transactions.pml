/* One transaction in three broker groups (decisions 0030, 0048, 0083 and 0084).
 *
 * A step is one log entry of one group, or one event at the application. Raft makes an entry atomic
 * and durable, so a failover loses only the leader's round of claims. Half messages, decisions and
 * claims may be late or lost, and a claim may be repeated at any later time.
 *
 * It assumes that the producer's clock is not ahead, and that nobody commits before the
 * acknowledgement while the topic is still spreading. -DFAULT=NAME plants a fault. */

#define SIBLING_IS_TWIN 1 /* Users' properties do not count. */
#define CHECK_DOES_NOT_CLAIM 2
#define CLAIMS_HAVE_NO_RANK 3
#define ROLLBACK_IS_FINAL 4
#define ROLLBACK_NEEDS_NO_CONFIRMATION 5
#define CONTRADICTION_IS_DROPPED 6
#define RESEND_DOES_NOT_CLAIM 7
#define FORGOTTEN_MEANS_NO_TWIN 8
#define HOLD_UP_IS_IGNORED 9
#define GRANTS_ARE_NOT_KEPT 10
#define NEW_GROUP_IS_NOT_RECORDED 11
#define NEW_LEADER_TRUSTS_OLD_ROUND 12
#ifndef FAULT
#define FAULT 0
#endif

#define GROUPS 3
#define ALL 7
#define BIT(g) (1 << (g))
#define HAS(set, g) ((set) & BIT(g))

mtype = {
    none, on_its_way, pending, provisional, grace_over, claiming, halted,
    committed, forgotten, duplicate, rolled_back, listed,
    sending, running, paid, failed
};

mtype half[GROUPS] = none;
byte unasked[GROUPS];  /* In the leader's round. The bit of the group itself: a round is running. */
byte preceded[GROUPS]; /* The groups that had committed when this copy was stored. */
byte denied, doubted;  /* The findings of each round. */
byte has_claimed;      /* Requests of these may arrive for ever. */
byte granted;          /* These have granted a claim before they held a copy. */
byte serving = 3;      /* The groups with the topic, */
byte recorded = 3;     /* and those that the record names. */
bool sibling;          /* Group 1 has committed another recipient's copy of the event. */

mtype application = sending;
byte acknowledged;
bool decision_under_way, decision_lost;
bool overdue; /* The local transaction has outlasted a grace. */
bool early;   /* Somebody committed before the acknowledgement. */
byte delivered;

#define UNDECIDED(g) (half[g] == pending || half[g] == provisional || half[g] == grace_over)
#define CLAIMS(g) (half[g] == claiming || half[g] == halted)
#define BUSY(g) (UNDECIDED(g) || half[g] == claiming)
#define HAS_DELIVERED(g) (half[g] == committed || half[g] == forgotten)
#define ANY(state) (half[0] == state || half[1] == state || half[2] == state)

/* MAY_MOVE comes from the product's table, in transaction_life.h. */
#include "moves.h"
#define PHASE(s) \
    (s == pending -> PHASE_PENDING : (s == provisional || s == grace_over -> PHASE_PROVISIONAL : \
    (s == claiming -> PHASE_CLAIMING : (s == halted -> PHASE_HALTED : \
    (s == committed -> PHASE_COMMITTED : (s == duplicate -> PHASE_DUPLICATE : \
    (s == rolled_back -> PHASE_ROLLED_BACK : (s == listed -> PHASE_LISTED : 0))))))))

inline move(g, state) {
    assert(FAULT != 0 || MAY_MOVE(PHASE(half[g]), PHASE(state)));
    half[g] = state
}

inline become(g, state) {
    move(g, state);
    unasked[g] = 0;
    denied = denied & ~BIT(g);
    doubted = doubted & ~BIT(g)
}

inline deliver(g) {
    become(g, committed);
    delivered++;
    assert(delivered == 1); /* At most once, */
    assert(application == paid || early) /* and never one that nobody committed. */
}

inline commit(g, claims) {
    if
    :: claims -> move(g, claiming); has_claimed = has_claimed | BIT(g)
    :: else -> deliver(g)
    fi
}

/* Group `to` applies CLAIM and searches its commits. `heard`: the response reaches the round. */
inline claim(from, to, heard) {
    if
    :: half[to] == committed || (CLAIMS(to) && from > to && FAULT != CLAIMS_HAVE_NO_RANK) ||
       (sibling && to == 1 && FAULT == SIBLING_IS_TWIN) -> denied = denied | (heard << from)
    :: else ->
        if
        :: UNDECIDED(to) || CLAIMS(to) -> become(to, duplicate)
        :: half[to] == forgotten && FAULT != FORGOTTEN_MEANS_NO_TWIN &&
           !HAS(preceded[from], to) -> doubted = doubted | (heard << from)
        :: half[to] == none || half[to] == on_its_way || half[to] == rolled_back ||
           half[to] == listed ->
            granted = granted | BIT(to)
        :: else
        fi
    fi;
    unasked[from] = unasked[from] & ~(heard << to)
}

#define me _pid
#define NEXT ((me + 1) % GROUPS)
#define LAST ((me + 2) % GROUPS)

active [GROUPS] proctype group() {
end:
    do
    /* The client retries at any group, also at the same one, until one response arrives. */
    :: d_step { application == sending && HAS(serving, me) && half[me] == none -> half[me] = on_its_way }
    :: d_step {
        half[me] == on_its_way -> half[me] = pending;
#if FAULT == HOLD_UP_IS_IGNORED
        preceded[me] = (HAS_DELIVERED(NEXT) << NEXT) | (HAS_DELIVERED(LAST) << LAST)
#endif
    }
    :: d_step { application == sending && UNDECIDED(me) -> move(me, pending) }
    :: d_step { application == sending && half[me] == rolled_back -> half[me] = pending /* a new one */ }
    :: d_step {
        application == sending && half[me] != none && half[me] != on_its_way ->
        application = running; acknowledged = me
    }

    /* The sender's own decision. */
    :: d_step {
        decision_under_way && acknowledged == me -> decision_under_way = false;
        if
        :: application == paid && (UNDECIDED(me) || CLAIMS(me)) ->
            commit(me, (HAS(granted, me) && FAULT != GRANTS_ARE_NOT_KEPT))
        :: application == paid && half[me] == rolled_back && FAULT != CONTRADICTION_IS_DROPPED ->
            move(me, listed)
        :: application == failed && UNDECIDED(me) -> move(me, rolled_back)
        :: else
        fi
    }

    /* Check-backs. The checker says "rollback" while it finds no row. */
    :: d_step { UNDECIDED(me) && application == paid -> commit(me, (FAULT != CHECK_DOES_NOT_CLAIM)) }
    :: d_step {
        half[me] == pending && application != paid ->
        move(me, (FAULT == ROLLBACK_IS_FINAL -> rolled_back : provisional))
    }
    :: d_step {
        half[me] == provisional ->
        half[me] = (FAULT == ROLLBACK_NEEDS_NO_CONFIRMATION -> rolled_back : grace_over);
        overdue = overdue || application == sending || application == running
    }
    :: d_step { half[me] == grace_over && application != paid -> move(me, rolled_back) }
    :: d_step { half[me] == grace_over && application == paid && overdue -> move(me, rolled_back); move(me, listed) }

    /* An operator, without --force. */
    :: d_step { UNDECIDED(me) && application == sending && serving == ALL -> early = true; commit(me, true) }
    :: d_step { half[me] == listed -> half[me] = pending /* a new one */; commit(me, (FAULT != RESEND_DOES_NOT_CLAIM)) }
    :: d_step { half[me] == halted -> move(me, claiming) }

    /* A round of the claimer, and requests of earlier ones. */
    :: d_step { half[me] == claiming && unasked[me] == 0 -> unasked[me] = recorded | BIT(me) }
    :: d_step { HAS(unasked[me], NEXT) -> claim(me, NEXT, 1) }
    :: d_step { HAS(unasked[me], LAST) -> claim(me, LAST, 1) }
    :: d_step { HAS(has_claimed, me) -> claim(me, NEXT, 0) }
    :: d_step { HAS(has_claimed, me) -> claim(me, LAST, 0) }
    :: d_step { HAS(denied, me) -> become(me, duplicate) }
    :: d_step { unasked[me] == BIT(me) && !HAS(denied, me) && HAS(doubted, me) -> become(me, halted) }
    :: d_step { unasked[me] == BIT(me) && !HAS(denied | doubted, me) -> deliver(me) }

    /* A failover; and retention, a million commits later. */
    :: d_step {
        unasked[me] != 0 -> become(me, claiming);
        unasked[me] = (FAULT == NEW_LEADER_TRUSTS_OLD_ROUND -> BIT(me) : 0)
    }
    :: d_step { half[me] == committed -> half[me] = forgotten }
    od
}

active proctype world() {
end:
    do
    :: d_step { application == running -> application = paid; decision_under_way = true }
    :: d_step { application == running -> application = failed; decision_under_way = true }
    :: d_step { decision_under_way -> decision_under_way = false; decision_lost = true }
    :: d_step { !sibling && FAULT == SIBLING_IS_TWIN -> sibling = true }
    :: d_step { recorded != ALL -> recorded = ALL }
    :: d_step { serving != ALL && (recorded == ALL || FAULT == NEW_GROUP_IS_NOT_RECORDED) -> serving = ALL }

    /* At rest, a committed one is delivered. If it outlasted the grace it may be listed instead,
     * unless no broker ever heard of its commit. */
    :: d_step {
        application == paid && !decision_under_way && !BUSY(0) && !BUSY(1) && !BUSY(2) ->
        assert(delivered == 1 || (overdue && (ANY(listed) || decision_lost)))
    }
    od
}
