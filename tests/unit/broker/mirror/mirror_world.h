/* The mirror engine between a scripted Apache broker, its nameserver, and a model of the own group.
 * Time passes only while nothing is under way. */
#ifndef TESTS_UNIT_BROKER_MIRROR_MIRROR_WORLD_H
#define TESTS_UNIT_BROKER_MIRROR_MIRROR_WORLD_H

#include "broker/features/mirror/engine/engine.h"
#include "common/base/random.h"

#define WORLD_REVIVE_TOPIC "rmq_sys_REVIVE_LOG_Old"

enum { WORLD_QUEUES_MAX = 2100, WORLD_WALL_MS = 1000000000, WORLD_REPLICA_PORT = 5 };

struct fake_queue {
    char topic[64];
    int32_t id;
    int64_t first;
    int64_t next;
    int64_t since;
    uint64_t checksum;
    int64_t expired; /* Lower offsets are gone although `first` does not say so, as in 4.9. */
    int64_t indexed; /* The index files of lower offsets are gone too. */
    int64_t hole;    /* An offset above 0 that is gone. */
    int64_t updated_ms;
    bool unpullable;
    bool unlisted;       /* It is beyond the write queues, so the topic's statistics lack it. */
    bool began_log;      /* Its offset 0 was at position 0 of the commit log. */
    bool gap;            /* What precedes `first` is a gap in a raftmq source's history. */
    struct buf messages; /* From `since` on. */
};

struct fake_store {
    size_t count;
    struct fake_queue queues[WORLD_QUEUES_MAX];
};

struct world {
    struct engine engine;
    struct mirror_ports ports;
    struct clock clock;
    struct random random;
    uint64_t now_ms;
    struct list requests;
    uint64_t served;
    uint64_t pulls;
    uint64_t pulls_at_once;
    /* Called before each request is served; may set the next three. */
    void (*before)(struct world *world, const struct command *request, bool to_source);
    enum { LOSE_NOTHING, LOSE_REQUEST, LOSE_RESPONSE } loss;
    const struct slice *forged_body;
    bool failover;
    void *argument;

    /* The source. */
    bool source_down;
    struct fake_store source;
    json_t *config;
    json_t *replica; /* The settings of a second server of the source; or NULL. */
    bool replica_down;
    json_t *topics;  /* Name to queue count. */
    json_t *offsets; /* As its offsetTable. */
    int64_t level_offset;
    int64_t wheel_ms;
    int64_t wheel_offset;
    int64_t boot_ms;
    int64_t skew_ms; /* Its clock is ahead of the engine's by this. */
    int64_t position;
    uint64_t marker_delay_ms; /* It responds to END_TRANSACTION this long before it stores. */
    uint64_t marker_due_ms;
    struct buf markers; /* Those that wait. */
    int32_t pull_max;
    size_t config_writes;
    int64_t topic_version;
    bool no_groups; /* Otherwise it has the consumer group W. */
    json_t *claims; /* Further consumer groups, by name; or NULL. */
    json_t *users;
    const char *other_broker; /* That the nameserver lists too; or NULL. */
    struct buf fence_note;    /* At the nameserver. */

    /* The own group. */
    struct fake_store home;
    json_t *home_topics;
    enum mirror_phase phase;
    bool promoted;
    int64_t rate;
    int64_t revision;
    struct buf notes;
    int64_t gap_messages;
    json_t *carried;      /* "key" to {"kind", "id", "topic", "timeMs", "twin", "lost"}. */
    json_t *pops;         /* Their offsets. */
    json_t *home_offsets; /* "topic@group" to the offset in queue 0. */
    json_t *home_users;   /* By name. */
    int64_t expired_ms;   /* Retention by age deletes what was stored before. */
    const char *no_room;  /* Or NULL. */
    json_t *report;
};

/* In phase copying, with a topic T of two queues at the source. */
struct world *world_new(void);
void world_free(struct world *world);

void world_run(struct world *world, uint64_t ms);
/* Runs until the phase is copying or done, for at most ten minutes. */
void world_settle(struct world *world);

struct fake_queue *store_queue(struct fake_store *store, const char *topic, int32_t id);
/* Stores a message at the source, and returns its position. Properties are "name=value;...". */
int64_t world_store(struct world *world, const char *topic, int32_t id, const char *properties,
                    const char *body);
/* Stores the commit of the half message at that position in queue 0 of T. */
void world_commit(struct world *world, int64_t half_position, const char *properties);
void world_set_offset(struct world *world, const char *key, int64_t offset);
const char *world_config(const struct world *world, const char *key);
bool world_queues_equal(struct world *world, const char *topic, int32_t id);
/* The UNIQ_KEYs of what is carried and not lost, sorted and separated by spaces. Static text. */
const char *world_carried(const struct world *world);

/* One of each kind that waits, and of each kind that no longer does. */
void world_add_pending(struct world *world);
#define WORLD_PENDING "checked level open pop-new pop-open rolled timer"

/* The servers of the world. */
void source_serve(struct world *world, const struct command *request, struct draft *response,
                  struct buf *body);
void replica_serve(struct world *world, const struct command *request, struct buf *body);
void home_serve(struct world *world, const struct command *request, struct draft *response,
                struct buf *body);
/* Pulls and searches; false for other requests. */
bool store_serve(struct fake_store *store, int32_t pull_max, const struct command *request,
                 struct draft *response, struct buf *body);
struct fake_queue *store_queue_of(struct fake_store *store, const struct command *request);

#endif
