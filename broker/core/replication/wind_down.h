/* Finishes the requests that a replica has taken before an orderly stop (decision 0133).
 *
 * A stock client's send that it does not take is rejected only when its connection closes. An
 * earlier rejection would bring the client's retries back at once, over the same connection.
 *
 * The host decides how long to wait for that. Times are monotonic milliseconds. Loop thread only.
 */
#ifndef BROKER_CORE_REPLICATION_WIND_DOWN_H
#define BROKER_CORE_REPLICATION_WIND_DOWN_H

#include "broker/core/channel/request.h"

enum {
    WIND_DOWN_SERVE_MS = 100,         /* The longest stay in WIND_DOWN_SERVING. */
    WIND_DOWN_OPAQUE = INT32_MIN + 1, /* Of the notice: no relayed request has it. */
    WIND_DOWN_DECLINED_MAX = 65536,   /* Further sends see only the close. */
};

/* In their order. */
enum wind_down_phase {
    WIND_DOWN_NONE,
    WIND_DOWN_SERVING,   /* Open transactions may end, but none begins. */
    WIND_DOWN_FINISHING, /* From here on, only other replicas' requests are taken. */
    WIND_DOWN_NOTIFYING, /* The leader logs its soft offsets while this replica still votes. */
    WIND_DOWN_NOTIFIED,
};

/* A zeroed struct is valid. */
struct wind_down {
    enum wind_down_phase phase;
    uint64_t serve_until_ms;
    uint64_t last_batch; /* The last one that has to end. */
    uint64_t connection; /* To the leader that got the notice. */
    struct buf declined; /* The sends that wind_down_end() rejects. */
};

/* What wind_down_advance() cannot see for itself. */
struct wind_down_facts {
    bool expects_more; /* Requests wait for their turn, or a handover is not complete. */
    bool hears_leader;
};

void wind_down_begin(struct broker *broker);
/* Call at the end of each turn. Returns true if the replica may close now. */
bool wind_down_advance(struct broker *broker, struct wind_down_facts facts);
/* Rejects the declined sends, and closes their connections. Call it once the listeners have closed,
 * so that no retry returns. Harmless without a wind-down. */
void wind_down_end(struct broker *broker);

/* Returns true if a request comes too late. The caller must then neither process it nor respond. */
bool wind_down_declines(struct broker *broker, const struct channel *channel,
                        const struct command *command);
/* The same for a half message, whose one-way commit would come too late. */
bool wind_down_declines_half(struct broker *broker, const struct request *request);

/* Whether the response to the notice is due on this connection to a leader. */
bool wind_down_awaits_leader(const struct broker *broker, uint64_t connection);
/* That response has come, or the connection is lost. */
void wind_down_on_notified(struct broker *broker, uint64_t connection);
/* Processes another replica's notice. Returns as proposer_respond_last(). */
enum status wind_down_process_notice(struct broker *broker, struct request *request);

#endif
