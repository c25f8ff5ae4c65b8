/* Makes the reads of one replica of a harness fail with STATUS_IO for a while. One outage at a
 * time, on one thread. */
#ifndef TESTS_SUPPORT_READ_OUTAGE_H
#define TESTS_SUPPORT_READ_OUTAGE_H

#include "tests/support/broker_harness.h"

enum read_outage { OUTAGE_OF_LOG, OUTAGE_OF_STORE };

/* Borrows the replica until read_outage_end(). */
void read_outage_begin(struct harness_replica *replica, enum read_outage outage);
/* Fails the test unless a read has failed. */
void read_outage_end(void);

#endif
