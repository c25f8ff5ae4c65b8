/* Gives each message of a SendMessage call a serial, so that a repeat is stored once
 * (common/remoting/sends/serial.h). The serial is the agent's if the call has one, and otherwise
 * the gateway's. Gateway thread.
 *
 * An agent repeats a call at another gateway, which cannot know the broker group that the first
 * gateway chose. So the second gateway first probes the topic's other groups for the serial. */
#ifndef BROKER_GRPC_METHODS_SEND_SERIALS_H
#define BROKER_GRPC_METHODS_SEND_SERIALS_H

#include "broker/grpc/sessions/topics.h"

/* Starts zeroed, and lives in the call's arena. */
struct send_serials {
    /* For a call that an agent has repeated, the broker groups that have the topic. */
    struct target **holders;
    size_t holder_count;
    size_t probed; /* How many of `holders` have been probed without finding the current message. */
    /* An attempt by this gateway to store the current message has an unknown outcome. */
    bool in_doubt;
    /* The time of the first attempt with an unknown outcome, or else of the latest attempt. */
    uint64_t first_ms;
    char text[SERIAL_TEXT_SIZE];
};

void send_serials_begin(struct send_serials *serials, struct call *call,
                        const struct topic_view *view);
/* Forgets the earlier attempts. Call when a message is done, or is to be sent as if it were new. */
void send_serials_reset(struct send_serials *serials);

/* Returns the next broker group to probe for the serial; NULL if the message may go to `chosen`. */
struct target *send_serials_probe(struct send_serials *serials, const struct target *chosen);
/* Sets the serial on the request that stores the call's message number `ordinal`. */
void send_serials_put(struct send_serials *serials, struct call *call, size_t ordinal,
                      struct command *request);

enum send_verdict {
    SEND_ENDED,   /* The response is the final outcome of the send. */
    SEND_GO_ON,   /* A probe did not find the message, so send the next request at once. */
    SEND_REPEAT,  /* Send the request again after a pause. */
    SEND_UNKNOWN, /* The gateway cannot learn whether the message was stored. */
};

enum send_verdict send_serials_judge(struct send_serials *serials, struct call *call,
                                     const struct command *response);

#endif
