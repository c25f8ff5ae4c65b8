#include "broker/grpc/transport/jobs.h"

static bool may_start(const struct gateway *gateway, const struct job *job)
{
    size_t running = 0;
    LIST_FOREACH(at, &gateway->jobs_running)
    {
        if (CONTAINER_OF(at, struct job, link)->connection == job->connection) {
            return false;
        }
        running++;
    }
    return running < JOBS_RUNNING_MAX;
}

static void start(struct gateway *gateway, struct job *job)
{
    list_remove(&job->link);
    list_append(&gateway->jobs_running, &job->link);
    gateway->ports->run_job(gateway->ports->context, job);
}

void job_submit(struct gateway *gateway, const struct connection *connection, struct job *job)
{
    job->connection = (uintptr_t)connection;
    list_append(&gateway->jobs_waiting, &job->link);
    if (may_start(gateway, job)) {
        start(gateway, job);
    }
}

void job_finished(struct gateway *gateway, struct job *job)
{
    // For fairness, the freed thread goes to another connection's job if one is waiting.
    struct job *next = NULL;
    list_remove(&job->link);
    LIST_FOREACH(at, &gateway->jobs_waiting)
    {
        struct job *waiting = CONTAINER_OF(at, struct job, link);
        bool better = next == NULL || (next->connection == job->connection &&
                                       waiting->connection != job->connection);
        next = better && may_start(gateway, waiting) ? waiting : next;
    }
    if (next != NULL) {
        start(gateway, next);
    }
    job->done(job);
}
