/* A function of invariants returns the first rule that its subject breaks, as a static string, or
 * NULL. It changes and allocates nothing, so a call cannot alter a simulation. Only the simulator
 * and tests call these functions: a server must not stop over state that an older release left. */
#ifndef COMMON_BASE_INVARIANT_H
#define COMMON_BASE_INVARIANT_H

/* Returns `rule` from the calling function unless `holds` is true. */
#define INVARIANT(holds, rule)                                                                     \
    do {                                                                                           \
        if (!(holds)) {                                                                            \
            return rule;                                                                           \
        }                                                                                          \
    } while (0)

#define IMPLIES(premise, conclusion) (!(premise) || (conclusion))

#endif
