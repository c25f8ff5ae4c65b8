/* One transaction in a producer group that two services share (decision 0109).
 *
 * Two instances of the transaction's own service answer from its database. A stranger answers every
 * check with "rollback". The model ends where a rollback is logged: transactions.pml has the rest.
 *
 * It assumes that a running producer finds a new leader within the grace. -DFAULT=NAME plants a
 * fault. */

#define ANY_ROLLBACK_COUNTS 1
#define NEW_PRODUCERS_ARE_NOT_ASKED 2
#define OTHER_TOPICS_SUFFICE 3
#define NEW_LEADER_DOES_NOT_WAIT 4
#define DENIALS_OUTLIVE_THEIR_CHECK 5
#define NO_ROLLBACK_COUNTS 6
#ifndef FAULT
#define FAULT 0
#endif

#define PRODUCERS 3
#define STRANGER 2
#define SERVICE 3 /* The bits of the other two. */
#define BIT(p) (1 << (p))
#define HAS(set, p) ((set) & BIT(p))

mtype = { running, paid, failed };

mtype application = running;
byte alive = 7;
byte connected = 7;
byte has_sent = 1; /* On its present connection: to the topic, or for the stranger to another. */
byte asked;        /* A check is on its way to these, or their answer back. */
byte deniers;
bool new_leader;
bool denied_early; /* The service itself denied this check, while the transaction was running. */
bool decided;

#define SAME_TOPIC (connected & has_sent & SERVICE)
#define UNKNOWN (connected & ~has_sent)
#define UNHEARD (connected & ~deniers)

inline take_denial(p) {
    deniers = deniers | BIT(p);
    denied_early = denied_early || (p != STRANGER && application == running);
    if
    :: FAULT != NO_ROLLBACK_COUNTS &&
       (HAS(SAME_TOPIC, p) || FAULT == ANY_ROLLBACK_COUNTS ||
        (SAME_TOPIC == 0 && (UNHEARD == 0 || FAULT == NEW_PRODUCERS_ARE_NOT_ASKED) &&
         (UNKNOWN != 0 || FAULT == OTHER_TOPICS_SUFFICE) &&
         (!new_leader || FAULT == NEW_LEADER_DOES_NOT_WAIT))) ->
        decided = true;
        /* A payment is lost only to a stranger that is alone and looks like a restarted instance. */
        assert(application != paid || denied_early ||
               ((alive & SERVICE) == 0 && !HAS(has_sent, STRANGER)))
    :: else ->
        /* Once the service and everybody else have denied it, nothing is left to wait for. */
        assert(new_leader || UNHEARD != 0 || (connected & SERVICE) == 0 || SAME_TOPIC != 0);
        asked = asked | UNHEARD
    fi
}

inline disconnect(set) {
    connected = connected & ~(set);
    has_sent = has_sent & ~(set);
    asked = asked & ~(set);
    deniers = deniers & ~(set)
}

#define me _pid

active [PRODUCERS] proctype producer() {
end:
    do
    :: d_step { !decided && HAS(alive, me) -> alive = alive & ~BIT(me); disconnect(BIT(me)) }
    :: d_step { !decided && !HAS(connected, me) -> alive = alive | BIT(me); connected = connected | BIT(me) }
    :: d_step { !decided && HAS(connected, me) -> has_sent = has_sent | BIT(me) }

    /* The ranks only order the checks, so here a new check may go to anybody. */
    :: d_step {
        !decided && HAS(connected, me) -> asked = asked | BIT(me);
        deniers = (FAULT == DENIALS_OUTLIVE_THEIR_CHECK -> deniers : 0);
        denied_early = false
    }

    /* "Unknown" or no answer; a commit; a rollback. */
    :: d_step { !decided && HAS(asked, me) -> asked = asked & ~BIT(me) }
    :: d_step { !decided && HAS(asked, me) && me != STRANGER && application == paid -> decided = true }
    :: d_step {
        !decided && HAS(asked, me) && (me == STRANGER || application != paid) ->
        asked = asked & ~BIT(me);
        take_denial(me)
    }
    od
}

active proctype world() {
end:
    do
    :: d_step { application == running -> application = paid }
    :: d_step { application == running -> application = failed }
    :: d_step { !decided -> new_leader = true; disconnect(7) }
    :: d_step { new_leader && connected == alive -> new_leader = false }
    od
}
