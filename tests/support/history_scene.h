/* Two replicas at feature level 3 for tests of history, with an archive in memory if they want one.
 * The log keeps two segments. Messages go to queue 0, and the topic T is the one that is read. */
#ifndef TESTS_SUPPORT_HISTORY_SCENE_H
#define TESTS_SUPPORT_HISTORY_SCENE_H

#include "broker/features/tiering/state/packs.h"
#include "common/remoting/message.h"
#include "tests/support/broker_expect.h"

#define HOUR_MS UINT64_C(3600000)

struct scene_object {
    char key[OBJECT_KEY_SIZE];
    struct buf bytes;
};

extern struct history_scene {
    struct harness *harness;
    struct harness_replica *leader;
    struct harness_pipe *client;
    struct archive *archive;
    struct scene_object objects[64];
    size_t object_count;
    unsigned gets;
    bool down;        /* The archive fails, */
    bool hangs;       /* or its jobs do not run. */
    bool backup_lags; /* The log's upload stands still. */
    struct archive_health health;
    struct list jobs;
} scene;

int scene_open(void **state);
/* The same at feature level 1. */
int scene_open_unraised(void **state);
int scene_close(void **state);
/* Switches the archive on, or moves the group to another lineage. */
void scene_archive(uint64_t lineage);

/* Commits, and runs reads and the archive's jobs, until nothing is left to do. */
void scene_settle(void);
void scene_advance(uint64_t ms);
/* Adds segments, and waits for retention. The leader restarts from a checkpoint in between. */
void scene_grow(unsigned segments);
uint64_t scene_cut_segment(void);

void scene_topic(const char *topic, const char *attributes);
/* The message's position. */
uint64_t scene_send(const char *topic, const char *properties, const char *body);
/* The response to the request that was sent with opaque 1. */
struct command scene_response(int32_t code);
struct command scene_pull(int64_t offset, int32_t code);
struct command scene_pop(int32_t code);
struct command scene_view(uint64_t position, int32_t code);
struct command scene_query(const char *key, int32_t code);
struct command scene_purge(const char *topic, uint64_t before_ms, bool dry_run, int32_t code);
/* The bodies of a response's messages, joined by spaces. Valid until the next call. */
const char *scene_bodies(struct slice messages);
/* The same of all that a consumer reads from T, from its start. */
const char *scene_read_all(void);
const struct queue *scene_queue(const char *topic);

#endif
