/* Reads of the state machine's store, which never run on the event loop.
 *
 * Code that reads queue indexes or paged rows runs as an "attempt". If an entry is not in memory,
 * the attempt backs out, another thread loads the entry, and the attempt runs again. Loop thread
 * only. */
#ifndef BROKER_CORE_READ_STORE_READS_H
#define BROKER_CORE_READ_STORE_READS_H

#include "broker/machine/store_access.h"

enum {
    STORE_READS_RUNNING_MAX = 4,
    /* The most memory that all requests waiting for the store may hold, in bytes. */
    STORE_READS_HELD_MAX = 64 * 1024 * 1024,
    STORE_READS_WAIT_MAX_MS = 10000, /* The longest time that a job waits for a free thread. */
};

struct broker;

/* Blocking work for another thread. The owner embeds the job, and keeps it alive until done() is
 * called. */
struct store_job {
    void (*run)(struct store_job *job); /* Any thread; may block. */
    /* Called once. With STATUS_OVERLOADED or STATUS_SHUTTING_DOWN the job has not run. */
    void (*done)(struct broker *broker, struct store_job *job, enum status status);
    struct list link;   /* private */
    uint64_t queued_ms; /* private */
};

struct store_reads {
    struct list waiting;
    unsigned running;
    bool starting;
    size_t held;
    /* The number of state hashes being computed. Each occupies a thread for a long time. */
    unsigned hashes;
    /* A long request list is being parsed (long_lists.h). Its JSON tree is large, so only one is
     * parsed at a time. */
    bool parsing;
};

void store_reads_init(struct store_reads *reads);
/* Fails the jobs that waited too long, or all that wait if the broker is stopping. */
void store_reads_expire(struct broker *broker);

/* Queues a job for another thread. Its done() may be called before this returns. */
void store_reads_submit(struct broker *broker, struct store_job *job);
/* The implementation of the run_store_job port calls this when a job has run. */
void store_reads_finished(struct broker *broker, struct store_job *job);

/* Code that reads the store. It returns true when it is finished. It may return false only if
 * store_missed(), and must then be safe to repeat. On overload or shutdown it runs once more, and
 * its index reads fail. */
typedef bool store_attempt_cb(struct broker *broker, void *context);

/* Runs the callback now, and again after each load from the store, until it is finished. Before the
 * first wait, `size` bytes of `context` are copied; with size 0 the pointer is kept. `held` is the
 * further memory that the waiting request holds, in bytes. */
void store_attempt(struct broker *broker, store_attempt_cb *attempt, void *context, size_t size,
                   size_t held);
/* Within a store_attempt() callback: whether a read needed an entry that is not in memory. */
bool store_missed(const struct broker *broker);

/* Index reads between store_probe_begin() and store_probe_end() use only what is in memory, and
 * load nothing. store_probe_end() returns false if any of them missed. */
struct store_probe {
    struct index_scope scope;
    struct index_scope *outer;
};
void store_probe_begin(struct broker *broker, struct store_probe *probe);
bool store_probe_end(struct broker *broker, struct store_probe *probe);

#endif
