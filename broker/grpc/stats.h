/* What the gateway reports to /metrics. Its thread writes the fields, and any thread may read them.
 * A zeroed struct is empty. */
#ifndef BROKER_GRPC_STATS_H
#define BROKER_GRPC_STATS_H

#include <stdint.h>

enum { GATEWAY_METHOD_SLOTS = 14 /* The last counts all unimplemented methods. */ };

enum call_result {
    CALL_RESULT_OK,
    CALL_RESULT_REJECTED, /* The request was invalid, denied or over a limit. */
    CALL_RESULT_FAILED,   /* The cluster could not serve it. */
    CALL_RESULT_CANCELLED,
    CALL_RESULT_COUNT,
};

struct gateway_stats {
    _Atomic uint64_t clients;
    _Atomic uint64_t buffered_bytes;
    struct method_stats {
        const char *_Atomic name; /* Static. NULL until a call has ended. */
        _Atomic uint64_t calls[CALL_RESULT_COUNT];
    } methods[GATEWAY_METHOD_SLOTS];
};

#endif
