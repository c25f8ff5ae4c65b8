/* REVOKE (feature level 4) recalls a timer message: it removes the waiting message, and rejects
 * copies of it that arrive later (decision 0086). Pure; any thread.
 *
 * The result's message.position is the position at which this broker group first logged the recall.
 * STATUS_NOT_FOUND: no such message waits, and nothing has changed. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_REVOKE_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_REVOKE_H

#include "broker/machine/identity/identity_keys.h"

struct operation_revoke {
    uint64_t position; /* The position of the message to remove; 0 only rejects later copies. */
    uint64_t due_ms;
    int64_t born_ms;       /* The born time of the acknowledged send, by the producer's clock. */
    struct host born_host; /* The client address and port from which the acknowledged send came. */
    /* The timer's store time minus its born time, which is mostly the error of the producer's
     * clock. */
    int64_t lag_ms;
    /* A cancellation by TIMER_DEL_UNIQKEY. `print` is then unused, and `born_ms` is that of the
     * cancelling message. */
    bool by_key;
    struct fingerprint print;
    struct slice topic; /* The timer's topic; 1 to 255 bytes. */
    struct slice key;   /* The timer's UNIQ_KEY; 1 to KEY_SIZE_MAX bytes. */
};

#endif
