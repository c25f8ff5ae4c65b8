/* The blocking half of a standby's requests. One job runs at a time, on another thread. */
#ifndef BROKER_FEATURES_MIRROR_IO_STANDBY_JOBS_H
#define BROKER_FEATURES_MIRROR_IO_STANDBY_JOBS_H

#include "broker/features/mirror/io/shadow.h"
#include "broker/features/mirror/io/standby_notes.h"
#include "broker/features/mirror/requests/standby_identity.h"
#include "broker/features/tiering/state/pack.h"

struct standby_job {
    struct standby_call call;
    struct buf bytes; /* Those that follow the call, and afterwards those of the response. */
    bool live;        /* STANDBY_IMAGE of the group's own store, which the loop has opened. */
    uint64_t now_ms;  /* Monotonic. */
    uint64_t image;   /* The id for an image that begins. */
    struct standby_identity identity; /* For STANDBY_INSPECT and STANDBY_PREPARE, */
    struct standby_decision decision; /* and for the latter. */
    /* Results. The text of an error is in the shadow's place. */
    enum status status;
    struct log_piece piece;
    struct copy_state state;
    struct pack pack; /* STANDBY_INSPECT: the newest one in an archive; id 0: none. */
};

void standby_job_run(struct standby_job *job, struct shadow *shadow);
void standby_job_close(struct standby_job *job);

#endif
