/* The scripted source of sim_mirror.h. Private to sim_mirror*.c. */
#ifndef TESTS_SIM_CLUSTER_SIM_MIRROR_SOURCE_H
#define TESTS_SIM_CLUSTER_SIM_MIRROR_SOURCE_H

#include "common/remoting/mirror/mirror_protocol.h"
#include "tests/sim/cluster/sim_mirror.h"

#define MIRRORED_TOPIC "mirrored"
#define MIRRORED_PRODUCERS "payers"
#define CLIENT_TAG "client"

enum { SOURCE_QUEUES = 3, SOURCE_LENGTH = 120, SOURCE_ITEMS = 40, SOURCE_TAG_SIZE = 32 };

/* A half message or a delay. All are for queue 0. */
struct source_item {
    bool is_half;
    int64_t committed_at; /* The offset of its commit at the source; -1: it has none. */
    bool withdrawn;       /* The source rolls it back or recalls it. */
    bool commits_late;    /* The producer's decision after the switch. */
    uint64_t due_ms;
};

struct source {
    const struct sim_plan *plan;
    uint64_t salt;
    uint64_t first_ms;
    int64_t first[SOURCE_QUEUES];
    struct source_item items[SOURCE_ITEMS];
    struct sim_mirror_counts counts;
};

struct source *source_get(void);
void source_draw(const struct sim_plan *plan);

/* These two append a stored message. */
void source_message(int32_t queue_id, int64_t offset, struct buf *out);
void source_item_message(size_t item, struct buf *out);
/* The item whose commit is there; SOURCE_ITEMS if it is a plain message. */
size_t source_item_at(int32_t queue_id, int64_t offset);
struct slice source_item_tag(size_t item, char to[SOURCE_TAG_SIZE]);

/* The physical offset of an item at the source. It is also a position of the mirror's log. */
static inline uint64_t source_key(size_t item)
{
    return 8 * ((uint64_t)item + 1);
}

#endif
