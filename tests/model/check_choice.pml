/* Whom the check-backs of one transaction ask (broker/core/txn/check_choice.h, decision 0109).
 *
 * The producer group has three members, and the first is the sender. The last one is either an
 * instance of the same service, or another service that answers every check with "rollback". The
 * model ends at a decision or an expiry: transactions.pml has the rest.
 *
 * It assumes that a running producer responds before the next check, and that a frozen one is not
 * overdue yet. -DFAULT=NAME plants a fault. */

#define SENDER_IS_NOT_FIRST 1
#define TOPIC_IS_NOT_PREFERRED 2
#define SILENCE_CHANGES_NOTHING 3
#define LAST_CHECKS_STAY_NARROW 4
#define SAME_ONE_AGAIN 5
#define ONLY_THE_TOPIC_ROLLS_BACK 6
#ifndef FAULT
#define FAULT 0
#endif

#define PRODUCERS 3
#define SENDER 0
#define THIRD 2
#define NOBODY 3
/* checker_usual_checks(). By default no transaction expires here, but it should be decided. */
#define CHECK_MAX 15
#define BIT(p) (1 << (p))
#define HAS(set, p) (((set) & BIT(p)) != 0)

mtype = { healthy, frozen, without_database, stranger };

mtype kind[PRODUCERS];
bool paid;
byte connected = 7;
byte of_topic = 1; /* These have sent to the topic on their present connection. */
bool sender_known = true;
byte offset; /* The half offset, with which the turns begin. */
byte attempts;
byte last = NOBODY;
bool unanswered;
bool provisional;
bool decided;
byte upsets; /* Reconnections and failovers so far. */
byte asked;

#define RUNS_OUT (2 * attempts >= CHECK_MAX)
#define SENDER_CIRCLE (sender_known -> connected & BIT(SENDER) : 0)
#define TOPIC_CIRCLE (connected & of_topic)
#define IS_HEALTHY(p) (HAS(connected, p) && kind[p] == healthy)

/* take_turn() of check_choice.c */
inline take_turn(circle) {
    byte size = HAS(circle, 0) + HAS(circle, 1) + HAS(circle, 2);
    byte ahead = (offset + attempts) % size;
    asked = 0;
    do
    :: !HAS(circle, asked) -> asked = (asked + 1) % PRODUCERS
    :: HAS(circle, asked) && ahead > 0 -> ahead--; asked = (asked + 1) % PRODUCERS
    :: HAS(circle, asked) && ahead == 0 ->
        if
        :: asked == last && size > 1 && FAULT != SAME_ONE_AGAIN -> asked = (asked + 1) % PRODUCERS
        :: else -> break
        fi
    od;
    size = 0
}

/* check_choose() of check_choice.c */
inline choose() {
    byte members;
    if
    :: attempts == 0 && SENDER_CIRCLE != 0 && FAULT != SENDER_IS_NOT_FIRST ->
        members = SENDER_CIRCLE
    :: else ->
        members = (TOPIC_CIRCLE != 0 && FAULT != TOPIC_IS_NOT_PREFERRED &&
                   (!unanswered || FAULT == SILENCE_CHANGES_NOTHING) &&
                   (!RUNS_OUT || FAULT == LAST_CHECKS_STAY_NARROW) -> TOPIC_CIRCLE : connected)
    fi;
    take_turn(members);
    members = 0
}

inline check_back() {
    choose();
    assert(attempts > 0 || SENDER_CIRCLE == 0 || asked == SENDER);
    /* A producer that did not respond is asked twice in a row only if it is alone. */
    assert(!unanswered || asked != last || connected == BIT(last));
    /* Another service is not asked while the topic's producers respond, and checks are left. */
    assert(kind[asked] != stranger || TOPIC_CIRCLE == 0 || unanswered || RUNS_OUT);
    attempts++;
    last = asked;
    unanswered = kind[asked] == frozen;
    if
    :: kind[asked] == healthy && paid -> decided = true
    :: (kind[asked] == stranger || (kind[asked] == healthy && !paid)) &&
       (FAULT != ONLY_THE_TOPIC_ROLLS_BACK || HAS(of_topic, asked)) ->
        decided = provisional;
        provisional = true
    :: else
    fi;
    asked = 0
}

inline reconnect(p) {
    upsets++;
    connected = connected ^ BIT(p);
    of_topic = of_topic & ~BIT(p);
    sender_known = sender_known && p != SENDER
}

inline draw_kind(p) {
    if
    :: kind[p] = healthy
    :: kind[p] = frozen
    :: kind[p] = without_database
    :: p == THIRD -> kind[p] = stranger
    fi
}

#define MAY_SEND(p) (HAS(connected, p) && !HAS(of_topic, p) && kind[p] != stranger)
#define MAY_UPSET (!decided && upsets < 3 && !RUNS_OUT)

init {
    atomic {
        draw_kind(0);
        draw_kind(1);
        draw_kind(2);
        select(offset : 0 .. 5);
        if
        :: paid = true
        :: paid = false
        fi
    };
end:
    do
    :: d_step { !decided && connected != 0 && attempts < CHECK_MAX -> check_back() }
    :: d_step { MAY_UPSET -> reconnect(0) }
    :: d_step { MAY_UPSET -> reconnect(1) }
    :: d_step { MAY_UPSET -> reconnect(2) }
    :: d_step { MAY_UPSET && MAY_SEND(0) -> of_topic = of_topic | BIT(0) }
    :: d_step { MAY_UPSET && MAY_SEND(1) -> of_topic = of_topic | BIT(1) }
    :: d_step { MAY_UPSET && MAY_SEND(2) -> of_topic = of_topic | BIT(2) }
    /* A new leader knows the members again, and nothing else. */
    :: d_step { MAY_UPSET -> upsets++; of_topic = 0; sender_known = false; last = NOBODY; unanswered = false }
    /* The transaction expires, unless its rollback still awaits the check that confirms it. That
     * must not happen while an instance of its service is healthy. */
    :: !decided && attempts == CHECK_MAX ->
        assert(!(IS_HEALTHY(0) || IS_HEALTHY(1) || IS_HEALTHY(2)));
        break
    od
}
