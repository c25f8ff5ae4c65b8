/* A light stand-in for a Java application with one producer and one push consumer, at their
 * defaults. tests/interop/tooling/test_fleet_client.py compares its requests with the Java
 * client's.
 *
 * The applications of a consumer group divide its queues by their numbers. They do not follow
 * changes of the membership. Everything runs on one loop, and lives until the process ends. */
#ifndef TESTS_BENCH_FLEET_APPLICATION_H
#define TESTS_BENCH_FLEET_APPLICATION_H

#include "admin/bench/histogram.h"
#include "common/base/random.h"
#include "common/net/rpc.h"
#include "common/remoting/draft.h"
#include "common/remoting/security/signature.h"

enum { FLEET_BROKERS_MAX = 3, FLEET_LINKS_MAX = 10, FLEET_QUEUES_MAX = 32, FLEET_TEXT_SIZE = 48 };
enum { FLEET_TIMEOUT_MS = 3000, FLEET_LATE_NS = 1000000000 };

struct fleet_counts {
    struct histogram sends; /* From when each was due. */
    struct histogram deliveries;
    uint64_t failed;
    uint64_t troubled_ns; /* uv_hrtime() of the last failed send, failed pull or late delivery. */
};

struct fleet {
    uv_loop_t *loop;
    struct host nameserver;
    struct credentials credentials;
    struct signer signer;
    struct random random;
    int instances; /* Of each consumer group. */
    struct fleet_counts counts;
};

struct link {
    struct application *application;
    struct host host;
    struct conn *conn; /* NULL until the next request. */
};

struct fleet_broker {
    struct application *application;
    struct name name;
    struct link *master; /* NULL while the route names none. */
};

struct fleet_queue {
    struct fleet_topic *topic;
    struct fleet_broker *broker;
    int32_t id;
    enum { QUEUE_FOREIGN, QUEUE_IDLE, QUEUE_STARTING, QUEUE_PULLING } state;
    int64_t offset;
    uv_timer_t retry;
};

struct fleet_topic {
    struct application *application;
    char name[FLEET_TEXT_SIZE];
    struct fleet_queue queues[FLEET_QUEUES_MAX];
    size_t queue_count;
};

enum { OWN_TOPIC, RETRY_TOPIC, FLEET_TOPICS };

struct application {
    struct fleet *fleet;
    int number;
    bool orderly;
    char id[FLEET_TEXT_SIZE];
    char group[FLEET_TEXT_SIZE];
    struct rpc *rpc;
    struct link links[FLEET_LINKS_MAX]; /* The first is the nameserver's. */
    size_t link_count;
    struct fleet_broker brokers[FLEET_BROKERS_MAX];
    struct fleet_topic topics[FLEET_TOPICS];
    uv_timer_t timer;
    uint64_t ticks;
    uint64_t turn; /* Among the queues, for sends. */
};

/* ---- application.c ---- */

struct application *application_start(struct fleet *fleet, int number, int topic, bool orderly);
/* Whether it pulls from all its queues of its topic. */
bool application_is_served(const struct application *application);
void application_send(struct application *application, uint64_t due_ns);

/* Signs and sends a request. `done` NULL makes it one-way; otherwise it is called once, at once if
 * `link` is NULL. */
void link_call(struct link *link, struct draft *draft, uint64_t timeout_ms, rpc_cb *done,
               void *context);
rpc_cb ignore_response;

/* ---- consumer.c ---- */

void consumer_rebalance(struct application *application);
void consumer_commit(struct application *application);
void consumer_renew_locks(struct application *application);

#endif
