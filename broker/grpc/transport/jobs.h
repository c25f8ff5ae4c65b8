/* Work that is too long for the gateway's loop, such as decompressing a large body. A connection
 * has one job running at a time, so it cannot occupy all threads. Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_JOBS_H
#define BROKER_GRPC_TRANSPORT_JOBS_H

#include "broker/grpc/transport/connection.h"

enum { JOBS_RUNNING_MAX = 3 };

/* Embedded by its owner, who sets the callbacks and keeps it until done() is called. */
struct job {
    void (*run)(struct job *job);  /* Does the work, on any thread. */
    void (*done)(struct job *job); /* Called once, after run(); never within job_submit(). */
    struct list link;              /* private */
    /* private; only compared, because the connection may close while the job runs. */
    uintptr_t connection;
};

void job_submit(struct gateway *gateway, const struct connection *connection, struct job *job);
/* The run_job port calls this on the gateway's thread, after job->run() has returned. */
void job_finished(struct gateway *gateway, struct job *job);

#endif
