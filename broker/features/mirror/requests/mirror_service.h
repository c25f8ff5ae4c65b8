/* The mirror of a broker group, as its core serves it (common/remoting/mirror/mirror_protocol.h).
 * The state is the state machine's; only the engine's report is kept here. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_REQUESTS_MIRROR_SERVICE_H
#define BROKER_FEATURES_MIRROR_REQUESTS_MIRROR_SERVICE_H

#include "broker/core/replication/proposer.h"
#include "broker/features/mirror/mirror.h"
#include "broker/features/mirror/state/mirror_state.h"
#include "common/remoting/cluster/topology.h"

struct mirror_service {
    /* As of the last turn. */
    enum mirror_phase phase;
    enum mirror_fence fence;
    /* The engine's latest report: a JSON object, for this mirror and in this term. */
    struct buf report;
    uint64_t report_id;
    uint64_t report_term;
    uint64_t report_ms; /* Monotonic. */
};

enum mirror_detail {
    MIRROR_AS_IF_NONE,
    MIRROR_FOR_OPERATORS,
    MIRROR_WITH_NOTES_TOO,
    MIRROR_WITH_SECRET_TOO
};

/* Appends the JSON object of the STATUS request. */
void mirror_describe(const struct broker *broker, enum mirror_detail detail, struct buf *out);

/* Reads FIELD_MIRROR of an engine's request. None is relayed: a deposed leader's engine may have
 * read the source long ago. Errors: STATUS_NOT_LEADER; with a remark, STATUS_FIELD_MISSING. */
WARN_UNUSED enum status mirror_id_read(const struct broker *broker, struct request *request,
                                       uint64_t *id);

/* Whether the request is a super user's, or needs no user. */
bool mirror_is_by_super(const struct broker *broker, const struct request *request);

/* The outcome for a waiter: a success needs the operation, for its details. */
enum status mirror_outcome(const struct operation *operation,
                           const struct operation_result *result);

#endif
