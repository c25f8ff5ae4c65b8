/* Reads of the state machine's store, which never run on the loop.
 *
 * Code that reads queue indexes or paged rows runs as an attempt. If an entry is not in memory, the
 * attempt backs out, another thread loads the entry, and the attempt runs again. Loop thread only.
 */
#ifndef BROKER_CORE_READ_STORE_READS_H
#define BROKER_CORE_READ_STORE_READS_H

#include "broker/machine/store_access.h"

enum {
    STORE_READS_RUNNING_MAX = 4,
    STORE_READS_HELD_MAX = 64 * 1024 * 1024, /* Bytes of all attempts that wait. */
    STORE_READS_WAIT_MAX_MS = 10000,         /* For a thread. */
};

struct broker;

/* Embedded by its owner, who keeps it until done() is called. */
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
    unsigned hashes; /* State hashes under way, each of which occupies a thread for long. */
    bool parsing;    /* A long list (long_lists.h), whose tree is large. */
};

void store_reads_init(struct store_reads *reads);
/* Fails the jobs that waited too long, or all that wait if the broker is stopping. */
void store_reads_expire(struct broker *broker);

/* done() may be called before this returns. */
void store_reads_submit(struct broker *broker, struct store_job *job);
/* For the run_store_job port: the job has run. */
void store_reads_finished(struct broker *broker, struct store_job *job);

/* Returns true when it is finished. It may return false only if store_missed(), and then must be
 * safe to repeat. On overload and shutdown it runs once more, and its index reads fail. */
typedef bool store_attempt_cb(struct broker *broker, void *context);

/* Runs the attempt now, and again until it is finished. Before it first waits, `size` bytes of
 * context are copied; with size 0 the pointer is kept. `held`: further bytes that waiting costs. */
void store_attempt(struct broker *broker, store_attempt_cb *attempt, void *context, size_t size,
                   size_t held);
/* Within an attempt: did it need an index entry that is not in memory? */
bool store_missed(const struct broker *broker);

/* Brackets index reads that will not wait. The end returns false if any missed. */
struct store_probe {
    struct index_scope scope;
    struct index_scope *outer;
};
void store_probe_begin(struct broker *broker, struct store_probe *probe);
bool store_probe_end(struct broker *broker, struct store_probe *probe);

#endif
