/* The leader carries out the deletions that were ordered while its group was away
 * (docs/decisions/0092): it purges the messages from before the order, and apply then removes the
 * topic or consumer group unless it holds something later. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_DELETIONS_H
#define BROKER_FEATURES_RECORD_REQUESTS_DELETIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker;

/* Begins zeroed. */
struct deletions {
    uint64_t cursor; /* The last shared item that was examined. */
    size_t running;
    bool failed;       /* One must be tried again, */
    uint64_t retry_ms; /* at this monotonic time. */
    bool clock_known;
    uint64_t behind_ms; /* This log's clock is so far behind the one that stamps orders. */
};

/* A response that may bring orders has this log time of its sender; 0 if it has none. */
void deletions_note_clock(struct broker *broker, uint64_t clock_ms);
/* The group has been away. No order that it has missed deletes what it takes from now on, even if
 * its clock is corrected before it learns of that order. */
void deletions_note_unaware(struct broker *broker);
void deletions_turn(struct broker *broker);
/* Has each order in this log had its attempt? */
bool deletions_done(const struct broker *broker);

#endif
