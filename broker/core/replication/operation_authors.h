/* On whose behalf an operation is proposed. A client's operation stays valid under any leader. A
 * leader's own decision rests on what it knew in its term, and ends with that term. Pure. */
#ifndef BROKER_CORE_REPLICATION_OPERATION_AUTHORS_H
#define BROKER_CORE_REPLICATION_OPERATION_AUTHORS_H

#include "broker/machine/operation.h"

enum operation_author {
    AUTHOR_LEADER = 0, /* Also every type that is not listed. */
    AUTHOR_CLIENT,
    AUTHOR_EITHER, /* The leader, unless a request is being processed. */
};

enum operation_author operation_author(enum operation_type type);

#endif
