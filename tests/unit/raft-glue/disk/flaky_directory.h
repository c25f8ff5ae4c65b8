/* A directory in which one call fails without effect, and all later calls work again.
 *
 * A simulated disk that has died fails every later write too, which hides an ignored error, and it
 * never fails a read. Single thread. */
#ifndef TESTS_UNIT_RAFT_GLUE_DISK_FLAKY_DIRECTORY_H
#define TESTS_UNIT_RAFT_GLUE_DISK_FLAKY_DIRECTORY_H

#include "raft-glue/disk/directory.h"

struct flaky_directory {
    struct directory inner; /* Borrowed. */
    unsigned countdown;     /* 1: the next call fails with STATUS_IO. 0: no call will fail. */
    bool sync_failed;       /* The call that failed was a sync, of a file or of the names. */
};

/* The port; valid as long as `flaky`. */
struct directory flaky_directory_port(struct flaky_directory *flaky);

#endif
