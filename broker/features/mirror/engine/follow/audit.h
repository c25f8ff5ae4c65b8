/* Checks that a standby would serve the same data as its source. A comparison stops the members'
 * copies at one entry and compares their state hashes with the source's; the engine's notes keep
 * that entry ("verifiedIndex") or a difference ("differs"). An inspection looks for what a takeover
 * would lack despite an equal copy: archived messages and users. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_AUDIT_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_AUDIT_H

#include "broker/features/mirror/engine/follow/follower.h"

/* A zeroed struct is valid. */
struct audit {
    /* The rounds of hash comparisons. The first one runs without being requested. */
    struct rounds comparisons;
    struct rounds inspections;
    /* The findings of the last comparison and inspection; each is empty if there is none. */
    char failure[PROBLEM_TEXT_SIZE];
    char history[PROBLEM_TEXT_SIZE];
    char users[PROBLEM_TEXT_SIZE];
    /* private from here */
    enum { AUDIT_IDLE, AUDIT_HASHING, AUDIT_REACHING, AUDIT_COMPARING, AUDIT_INSPECTING } state;
    struct call call;
    uint64_t hash;
    uint64_t since_ms;
    /* The deadline for the remaining members' hashes; 0 until a majority has responded. */
    uint64_t until_ms;
    struct pump *inspected;
    uint64_t inspected_id;
};

/* Cancels a running comparison or inspection, and lets the standby resume copying. */
void audit_cancel(struct audit *audit, struct follower_engine *follower);
void audit_step(struct audit *audit, struct follower_engine *follower, struct context *context);

#endif
