/* The serial of the message that a SendMessage call is storing (common/remoting/sends/serial.h):
 * the agent's if the call has one, and otherwise the gateway's. Gateway thread.
 *
 * An agent repeats a call at another gateway, which cannot know the broker group that the first one
 * chose. So that gateway first probes the topic's other groups. */
#ifndef BROKER_GRPC_METHODS_SEND_SERIALS_H
#define BROKER_GRPC_METHODS_SEND_SERIALS_H

#include "broker/grpc/sessions/topics.h"

/* Zeroed at first; it lives in the call's arena. */
struct send_serials {
    struct target **holders; /* Of a repeated call: the groups that have the topic, */
    size_t holder_count;
    size_t probed;     /* and how many of them do not have this message. */
    bool in_doubt;     /* An attempt of this gateway has had no outcome. */
    uint64_t first_ms; /* That attempt's time, or the last one's. */
    char text[SERIAL_TEXT_SIZE];
};

void send_serials_begin(struct send_serials *serials, struct call *call,
                        const struct topic_view *view);
/* A message is done, or goes on without regard to its earlier attempts. */
void send_serials_reset(struct send_serials *serials);

/* The next group to probe; NULL if the message may go to `chosen`. */
struct target *send_serials_probe(struct send_serials *serials, const struct target *chosen);
/* Numbers the request for the call's message `ordinal`. */
void send_serials_put(struct send_serials *serials, struct call *call, size_t ordinal,
                      struct command *request);

enum send_verdict {
    SEND_ENDED,   /* The response is the outcome. */
    SEND_GO_ON,   /* With the next request, at once. */
    SEND_REPEAT,  /* After a pause. */
    SEND_UNKNOWN, /* The outcome cannot be learned. */
};

enum send_verdict send_serials_judge(struct send_serials *serials, struct call *call,
                                     const struct command *response);

#endif
