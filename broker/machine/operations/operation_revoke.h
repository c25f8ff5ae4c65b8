/* REVOKE, feature level 4: rejects late copies of a recalled timer, and removes one that waits
 * (decision 0086). Pure; any thread.
 *
 * Result: message.position is where this group first heard of the recall. STATUS_NOT_FOUND: no such
 * message waits, and nothing has changed. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_REVOKE_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_REVOKE_H

#include "broker/machine/identity/identity_keys.h"

struct operation_revoke {
    uint64_t position; /* Of the message to remove; 0: none. */
    uint64_t due_ms;
    int64_t born_ms;       /* Of the acknowledged attempt, by the producer's clock, */
    struct host born_host; /* and its connection. */
    int64_t lag_ms;        /* Its store time less its born time: mostly that clock's error. */
    bool by_key;           /* TIMER_DEL_UNIQKEY: no fingerprint, and its own born time. */
    struct fingerprint print;
    struct slice topic; /* 1 to 255 bytes. */
    struct slice key;   /* 1 to KEY_SIZE_MAX bytes. */
};

#endif
