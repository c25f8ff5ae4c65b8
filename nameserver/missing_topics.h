/* Tracks topics that clients keep asking for but that have no route. Such a client may never reach
 * a broker, so only a nameserver can notice the mistake. Times are monotonic milliseconds. Pure. */
#ifndef NAMESERVER_MISSING_TOPICS_H
#define NAMESERVER_MISSING_TOPICS_H

#include "common/remoting/diagnosis/mishaps.h"

/* How long a mishap is remembered; clients ask for their routes every 30 s. */
enum { MISHAP_MEMORY_MS = 45000 };

void missing_topics_note(struct mishaps *mishaps, struct slice topic, struct host client,
                         uint64_t now_ms);

/* Adds observations of the missing topics, some of which may have been created
 * since, and of the clients that TLS kept from asking (conn_mishap.h). */
void missing_topics_report(const struct mishaps *mishaps, uint64_t now_ms,
                           struct observations *report);

enum { DELETED_TOPICS_KEPT = 1024 };

/* The topics that an operator has deleted most recently. A client asks for the route of every topic
 * that it has ever used, so a request for one of these is no mistake. A zeroed struct is empty. */
struct deleted_topics {
    uint64_t hashes[DELETED_TOPICS_KEPT];
    size_t count;
};

void deleted_topics_note(struct deleted_topics *deleted, struct slice topic);
bool deleted_topics_has(const struct deleted_topics *deleted, struct slice topic);

#endif
