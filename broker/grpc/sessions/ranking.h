/* Which broker group has the most urgent message of a PRIORITY topic. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_RANKING_H
#define BROKER_GRPC_SESSIONS_RANKING_H

#include "broker/grpc/sessions/topics.h"

struct ranking {
    struct target *best; /* NULL: no group has told of a message. */
    int32_t best_rank;
    bool best_is_replayed;     /* It waits in the retry topic there. */
    int32_t next_rank;         /* The highest of the other places; 0 if they have nothing. */
    bool replays[TARGETS_MAX]; /* By target index: its retry topic has a message. */
};

/* Whether some broker group has the topic with the type PRIORITY. */
bool topic_is_ranked(const struct topic_view *view);

/* Send the notification to all readable groups at once, then run `step`. *ranking lives as long as
 * the call. A group that is slow or down is left out. The groups in `replays`, by target index, get
 * `of_retry_topic` too. */
void ranking_ask(struct call *call, const struct topic_view *view, struct draft *notification,
                 struct draft *of_retry_topic, const bool *replays, struct ranking *ranking,
                 call_step *step);

#endif
