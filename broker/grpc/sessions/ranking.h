/* Which broker group has the most urgent message of a PRIORITY topic. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_RANKING_H
#define BROKER_GRPC_SESSIONS_RANKING_H

#include "broker/grpc/sessions/topics.h"

struct ranking {
    struct target *best; /* NULL: no group has told of a message. */
    int32_t best_rank;
    int32_t next_rank; /* The highest of the other groups; 0 if they have nothing. */
};

/* Whether some broker group has the topic with the type PRIORITY. */
bool topic_is_ranked(const struct topic_view *view);

/* Send the notification to all readable groups at once, then run `step`. *ranking lives as long as
 * the call. A group that is slow or down is left out. */
void ranking_ask(struct call *call, const struct topic_view *view, struct draft *notification,
                 struct ranking *ranking, call_step *step);

#endif
