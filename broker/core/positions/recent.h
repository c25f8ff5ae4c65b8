/* A bounded table of notes that are forgotten after some minutes. Times are monotonic ms. Pure. */
#ifndef BROKER_CORE_POSITIONS_RECENT_H
#define BROKER_CORE_POSITIONS_RECENT_H

#include "common/base/map.h"

enum {
    RECENT_MAX = 131072,        /* Beyond that the oldest note is forgotten. */
    RECENT_MS = 10 * 60 * 1000, /* A consumer that was running has pulled again by then. */
};

struct note {
    struct map_node node;
    uint64_t key;
    uint64_t written_ms;
    /* The user's: */
    int64_t number;
    uint64_t time_ms;
    int state;
};

/* A zeroed one is empty. */
struct recent {
    struct map notes; /* Oldest first. */
};

void recent_close(struct recent *recent);
/* NULL if there is none, or if it is too old. */
const struct note *recent_find(const struct recent *recent, uint64_t key, uint64_t now_ms);
/* Renews the note, or makes a zeroed one. Valid until the next change. */
struct note *recent_put(struct recent *recent, uint64_t key, uint64_t now_ms);
/* Removes it whatever its age; false if there is none. */
bool recent_take(struct recent *recent, uint64_t key);
/* Frees the notes that are too old. */
void recent_expire(struct recent *recent, uint64_t now_ms);

#endif
