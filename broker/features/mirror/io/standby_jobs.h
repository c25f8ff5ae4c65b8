/* The part of a standby request that blocks. One job runs at a time, off the loop thread. */
#ifndef BROKER_FEATURES_MIRROR_IO_STANDBY_JOBS_H
#define BROKER_FEATURES_MIRROR_IO_STANDBY_JOBS_H

#include "broker/features/mirror/io/shadow.h"
#include "broker/features/mirror/io/standby_notes.h"
#include "broker/features/mirror/requests/standby_identity.h"
#include "broker/features/tiering/state/pack.h"

struct standby_job {
    struct standby_call call;
    struct buf bytes; /* The request's payload; after the job has run, the response's payload. */
    /* The job reads an image of the group's own store, which the loop has opened, instead of the
     * copy's. */
    bool live;
    uint64_t now_ms;                  /* The monotonic time at which the job began. */
    uint64_t image;                   /* The id to use if the job opens a new store image. */
    struct standby_identity identity; /* Input for STANDBY_INSPECT and STANDBY_PREPARE. */
    struct standby_decision decision; /* Input for STANDBY_PREPARE. */
    /* The remaining members are results. An error's text is in shadow->place.call. */
    enum status status;
    struct log_piece piece;
    struct copy_state state;
    /* For STANDBY_INSPECT: the copy's newest archived pack; its id is 0 if there is none. */
    struct pack pack;
};

void standby_job_run(struct standby_job *job, struct shadow *shadow);
void standby_job_close(struct standby_job *job);

#endif
