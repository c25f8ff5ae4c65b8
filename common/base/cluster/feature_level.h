/* Feature levels name the operations and stored formats that a build can read. A broker group uses
 * those of a level only after all its members have advertised it (docs/reference/upgrade.md). */
#ifndef COMMON_BASE_CLUSTER_FEATURE_LEVEL_H
#define COMMON_BASE_CLUSTER_FEATURE_LEVEL_H

/* Newer code does not use the numbered names: it asks for a capability (capability.h). */
enum {
    FEATURE_LEVEL_1 = 1, /* The first release, which advertises no level. */
    FEATURE_LEVEL_2 = 2,
    FEATURE_LEVEL_3 = 3,
    FEATURE_LEVEL_4 = 4,
    FEATURE_LEVEL_5 = 5,
    FEATURE_LEVEL_6 = 6,
    FEATURE_LEVEL_7 = 7,
    FEATURE_LEVEL_8 = 8,
    FEATURE_LEVEL_9 = 9,
    FEATURE_LEVEL_SUPPORTED = FEATURE_LEVEL_9,
};

#endif
