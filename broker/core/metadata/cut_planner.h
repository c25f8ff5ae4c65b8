/* What it takes to free the front of the log: how far messages must be deleted, and which bodies
 * must be relocated first. Everything is counted in segments. Reads the state machine; loop thread
 * only. */
#ifndef BROKER_CORE_METADATA_CUT_PLANNER_H
#define BROKER_CORE_METADATA_CUT_PLANNER_H

#include <stdbool.h>
#include <stdint.h>

struct machine;

enum cut_reason {
    CUT_BY_AGE,   /* Pins are left alone: nothing presses. */
    CUT_BY_SIZE,  /* Never deletes beyond what is wanted. */
    CUT_BY_SPACE, /* Goes further if that is the only way to free a segment. */
};

struct cut_plan {
    uint64_t end;       /* Delete the messages below this segment; 0: nothing can be freed. */
    uint64_t holds_end; /* First relocate the pending and delayed messages below this one, */
    uint64_t pins_end;  /* and the visible ones below this one. */
};

/* Plans to delete the messages below segment `wanted`. None from `last` on may go. */
struct cut_plan cut_planner_plan(const struct machine *machine, enum cut_reason reason,
                                 uint64_t wanted, uint64_t last);

/* The lowest segment up to which messages must be deleted now to free all that deleting up to `end`
 * would; 0 if that frees nothing. */
uint64_t cut_planner_useful_end(const struct machine *machine, uint64_t end);

#endif
