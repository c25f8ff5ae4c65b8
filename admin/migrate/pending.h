/* Counts the messages that wait in a broker outside its queues: half messages, delays, timers and
 * unacknowledged pops. It changes nothing, and records errors in the survey. */
#ifndef ADMIN_MIGRATE_PENDING_H
#define ADMIN_MIGRATE_PENDING_H

#include "admin/migrate/survey.h"

enum { PENDING_UNKNOWN = -1 };

/* Each member is a number of messages, or PENDING_UNKNOWN. For Apache they are upper bounds that
 * reach 0 once nothing waits, because Apache records outcomes late, and keeps a record of each pop
 * and ack for the invisible time. */
struct pending {
    int64_t halves;
    int64_t expired; /* Half messages that the broker has stopped checking. */
    /* Messages delayed by level, including waiting retries. For raftmq, timer messages too. */
    int64_t delays;
    int64_t timers;
    int64_t pops;
};

/* The survey must have been read with SURVEY_CONFIG, SURVEY_METADATA and SURVEY_OFFSETS. */
struct pending pending_read(struct survey *survey);

/* Adds the keys halves, expired, delays, timers and pops to `object`, with null for an unknown
 * count. */
void pending_put(const struct pending *pending, json_t *object);

#endif
