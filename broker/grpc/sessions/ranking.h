/* Finds the broker group with the most urgent message of a PRIORITY topic. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_RANKING_H
#define BROKER_GRPC_SESSIONS_RANKING_H

#include "broker/grpc/sessions/topics.h"

struct ranking {
    /* The broker group with the most urgent message; NULL if no group has reported a message. */
    struct target *best;
    int32_t best_rank;
    bool best_is_replayed; /* The most urgent message is in that broker group's retry topic. */
    /* The highest rank in all other groups and retry topics; 0 if they have no message. */
    int32_t next_rank;
    /* Whether each broker group, by target index, has a message in the retry topic. */
    bool replays[TARGETS_MAX];
};

/* Whether some broker group has the topic with the type PRIORITY. */
bool topic_is_ranked(const struct topic_view *view);

/* Sends `notification` to all readable broker groups at once, fills *ranking, and then runs `step`.
 * *ranking must live as long as the call. A group that is slow or down is left out. The groups set
 * in `replays`, by target index, also get the request `of_retry_topic`. */
void ranking_ask(struct call *call, const struct topic_view *view, struct draft *notification,
                 struct draft *of_retry_topic, const bool *replays, struct ranking *ranking,
                 call_step *step);

#endif
