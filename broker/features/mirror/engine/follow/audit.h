/* Whether a standby would serve what its source does. A comparison holds the copies at one entry,
 * and compares their state hashes with the source's; the notes keep that entry ("verifiedIndex") or
 * a difference ("differs"). An inspection looks for what the copy alone does not give. Engine
 * thread.
 */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_AUDIT_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_AUDIT_H

#include "broker/features/mirror/engine/follow/follower.h"

/* Zeroed, it is valid. */
struct audit {
    struct rounds comparisons; /* The first is made unasked. */
    struct rounds inspections;
    /* Of the last rounds; empty: nothing. */
    char failure[PROBLEM_TEXT_SIZE];
    char history[PROBLEM_TEXT_SIZE];
    char users[PROBLEM_TEXT_SIZE];
    /* private from here */
    enum { AUDIT_IDLE, AUDIT_HASHING, AUDIT_REACHING, AUDIT_COMPARING, AUDIT_INSPECTING } state;
    struct call call;
    uint64_t hash;
    uint64_t since_ms;
    uint64_t until_ms; /* For the last members' hashes; 0: no majority has given its own yet. */
    struct pump *inspected;
    uint64_t inspected_id;
};

/* Ends what is under way, and lets the follower go on. */
void audit_cancel(struct audit *audit, struct follower_engine *follower);
void audit_step(struct audit *audit, struct follower_engine *follower, struct context *context);

#endif
