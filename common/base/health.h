/* What can be wrong with a replica or a broker group. Pure; any thread; texts are static. */
#ifndef COMMON_BASE_HEALTH_H
#define COMMON_BASE_HEALTH_H

#include <stdbool.h>

/* X(name, its word in JSON, a clearer text for people or NULL, whether it still serves consumers).
 * Programs know the words, so they never change. */
#define HEALTH_TABLE(X)                                                                            \
    X(OK, "ok", NULL, true)                                                                        \
    X(DISK_FULL, "disk full", NULL, true)                                                          \
    X(RETENTION_BLOCKED, "retention blocked", NULL, true)                                          \
    X(DISK_SLOW, "disk slow", NULL, true)                                                          \
    X(CLOCK_SKEW, "clock skew", NULL, true)                                                        \
    X(DISK_HANGS, "disk hangs", NULL, false)                                                       \
    X(STORE_CORRUPT, "store corrupt", NULL, false)                                                 \
    X(STORE_STALLS, "store stalls", NULL, false)                                                   \
    X(NAME_TAKEN, "name taken", NULL, false)                                                       \
    X(ID_TAKEN, "id taken", NULL, false)                                                           \
    X(LOG_CORRUPT, "log damaged", "log corrupt", false)                                            \
    X(NO_SPACE, "no room", "no free space", false)                                                 \
    X(RECOVERING, "recovering", NULL, false)                                                       \
    X(REMOVED, "removed", NULL, false)                                                             \
    X(BEHIND, "behind", NULL, false)                                                               \
    X(LINK_DOWN, "link down", NULL, false)                                                         \
    X(UNREACHABLE, "unreachable", NULL, false)                                                     \
    X(DENIED, "access denied", NULL, false)                                                        \
    X(FOREIGN, "not raftmq", NULL, false)                                                          \
    X(NOT_OPEN, "not open", NULL, false)                                                           \
    X(NO_LEADER, "no leader", NULL, false)                                                         \
    X(NO_QUORUM, "no quorum", NULL, false)                                                         \
    X(REPLICA_DOWN, "replica down", NULL, false)                                                   \
    X(REPLICA_BEHIND, "replica behind", NULL, false)                                               \
    X(SILENT, "no replica answers", "no replica responds", false)                                  \
    X(ARCHIVE_FAILING, "archive failing", NULL, false)                                             \
    X(BACKUP_BEHIND, "backup behind", NULL, false)                                                 \
    X(NO_ROUTE, "no route", NULL, false)                                                           \
    X(UNDER_REPLICATED, "under-replicated", NULL, false)

enum health {
    HEALTH_OTHER, /* A word with a node's id in it, or one of a later release. */
#define HEALTH_NAME(name, word, text, serves) HEALTH_##name,
    HEALTH_TABLE(HEALTH_NAME)
#undef HEALTH_NAME
};

/* Not for HEALTH_OTHER. */
const char *health_word(enum health health);
/* HEALTH_OTHER for NULL. */
enum health health_parse(const char *word);
/* Does such a replica serve consumers, and so belong in service? */
bool health_serves(enum health health);
/* The text for people; may return its argument. */
const char *health_text(const char *word);

#endif
