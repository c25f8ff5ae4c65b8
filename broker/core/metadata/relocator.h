/* The leader copies messages forward when their bodies keep retention from deleting a
 * segment. One batch is under way at a time. Loop thread only. */
#ifndef BROKER_CORE_METADATA_RELOCATOR_H
#define BROKER_CORE_METADATA_RELOCATOR_H

#include "broker/core/metadata/cut_planner.h"

struct broker;

/* Valid when zeroed. */
struct relocator {
    /* The segments whose messages are to be relocated; zeroed if there are none. */
    struct cut_plan plan;
    /* Expired half messages are relocated too, if their bodies lie below this position. */
    uint64_t expired_end;
    /* Such a message is relocated if it was stored or checked since this time, or is spared. */
    uint64_t expired_since_ms;
    bool clock_is_trusted; /* Otherwise no spared message counts as too old. */
    bool moved;            /* A batch of relocations was started for this plan. */
    bool completed;        /* The plan is complete, which the next relocator_tick() reports. */
    uint32_t under_way;    /* The number of reads and operations that have not finished. */
};

/* Schedules the relocations that the plan needs, as far as the copies fit into `available` bytes of
 * disk space. Returns false if not even the oldest segment's copies fit. */
bool relocator_plan(struct broker *broker, struct relocator *relocator, struct cut_plan plan,
                    uint64_t available);
/* Whether an expired half message below `expired_end` is yet to be relocated. */
bool relocator_has_expired(const struct broker *broker);
/* Starts the next batch. An error stops relocation until the next plan. Returns true once, when the
 * plan has been completed. */
bool relocator_tick(struct broker *broker, struct relocator *relocator);

#endif
