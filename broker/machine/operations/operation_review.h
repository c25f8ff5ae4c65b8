/* The operations of feature level 4 that come back to a stored transaction. One layout: u64
 * position of its half message, then the data. Pure; any thread.
 *
 *   RULE      position 0; the names of an identity rule, which holds from the next entry on
 *   IDENTIFY  a variant (identity.h): an open transaction's, under the present rule
 *   YIELD     nothing: its claim gives way to a commit that could not be compared, and is listed
 *   LIST      the message of a noted contradiction, maybe without its body; nothing if it is gone
 *   RESEND    the message of a lost commit, which is stored anew and claims. Result: as HALF
 *   DISMISS   nothing: an operator has dealt with its contradiction */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_REVIEW_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_REVIEW_H

#include "common/base/slice.h"

enum { REVIEW_PREFIX_SIZE = 8 };

struct operation_review {
    uint64_t position;
    struct slice data; /* Borrowed. */
};

#endif
