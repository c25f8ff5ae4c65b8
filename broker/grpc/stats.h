/* The gateway's statistics for /metrics. The gateway's thread writes the fields, and any thread may
 * read them. A zeroed struct is empty. */
#ifndef BROKER_GRPC_STATS_H
#define BROKER_GRPC_STATS_H

#include <stdint.h>

/* One slot for each gRPC method, and a last one for all unimplemented methods. */
enum { GATEWAY_METHOD_SLOTS = 14 };

enum call_result {
    CALL_RESULT_OK,
    CALL_RESULT_REJECTED, /* The request was invalid, denied or over a limit. */
    CALL_RESULT_FAILED,   /* The cluster could not serve the request. */
    CALL_RESULT_CANCELLED,
    CALL_RESULT_COUNT,
};

struct gateway_stats {
    _Atomic uint64_t clients;
    _Atomic uint64_t buffered_bytes;
    struct method_stats {
        /* The method's name, a static string. NULL until a call of the method has ended. */
        const char *_Atomic name;
        _Atomic uint64_t calls[CALL_RESULT_COUNT];
        _Atomic uint64_t duration_ms; /* Of all those calls together. */
    } methods[GATEWAY_METHOD_SLOTS];
};

#endif
