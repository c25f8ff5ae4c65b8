/* A group's side of the cluster record. Its leader reports the membership and the items that
 * changed, takes the record's items into its own log, and carries out the steps of a move.
 *
 * One request is under way at a time. Nothing here delays a client while the metadata group is
 * down. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_RECORD_SYNC_H
#define BROKER_FEATURES_RECORD_REQUESTS_RECORD_SYNC_H

#include "broker/features/record/requests/sync_wire.h"

struct broker;
struct record_sync;

/* Borrows the broker. Free it after the broker's requests and proposals have ended. */
struct record_sync *record_sync_new(struct broker *broker);
void record_sync_free(struct record_sync *sync);
void record_sync_tick(struct record_sync *sync);
/* At the end of a turn: reports a change without waiting for the tick. */
void record_sync_turn(struct record_sync *sync);

/* Fills in what a leader knows of its group, but nothing about items or remains. */
void report_describe(const struct broker *broker, struct group_report *report);
/* A leader's attempt; a failure shows in its next report, and the order is then repeated. */
void report_obey(struct broker *broker, enum member_order order, uint64_t member);

#endif
