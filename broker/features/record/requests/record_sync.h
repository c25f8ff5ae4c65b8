/* A broker group's side of the exchange with the cluster record. The group's leader reports the
 * membership and the items that changed, copies the record's items into its own log, and carries
 * out the steps of a move.
 *
 * One request is under way at a time. Nothing here delays a client while the metadata group is
 * down. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_RECORD_SYNC_H
#define BROKER_FEATURES_RECORD_REQUESTS_RECORD_SYNC_H

#include "broker/features/record/requests/sync_wire.h"

struct broker;
struct record_sync;

/* The result borrows the broker. Free it after the broker's requests and proposals have ended. */
struct record_sync *record_sync_new(struct broker *broker);
void record_sync_free(struct record_sync *sync);
void record_sync_tick(struct record_sync *sync);
/* Call at the end of a loop iteration. Sends a report if one is due or an item has changed. */
void record_sync_turn(struct record_sync *sync);

/* Fills in a leader's report on its group's membership and log. It leaves the fields about items
 * and unconsumed messages zero. */
void report_describe(const struct broker *broker, struct group_report *report);
/* Makes the leader attempt the membership change or handover that the controller has ordered. A
 * failure shows in the next report, and the controller then repeats the order. */
void report_obey(struct broker *broker, enum member_order order, uint64_t member);

#endif
