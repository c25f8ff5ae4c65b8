/* Decides from the broker's request table how the agent treats a request and its response: whether
 * to repeat it, and which requests must stay in order. Pure. */
#ifndef ADMIN_AGENT_CONDUCT_H
#define ADMIN_AGENT_CONDUCT_H

#include "common/remoting/command.h"

/* Whether the agent repeats a request whose outcome is unknown. A request that certainly had no
 * effect is always sent again. */
enum repetition { REPEAT_NEVER, REPEAT_FREELY, REPEAT_BY_SERIAL };

struct conduct {
    enum repetition repetition;
    /* The request sends messages, so its serial can name the send that must precede it. */
    bool sends;
    bool polls;      /* The request may be a long poll, which a broker holds for a long time. */
    bool unanswered; /* Brokers never respond to the request. */
    /* The application may disconnect without waiting for a response, so the agent still sends the
     * request. */
    bool outlives;
    /* The request supersedes the earlier requests of its lane, so it does not wait for them. */
    bool replaces;
    /* A hash of the topic if the message has an idempotency key; otherwise 0. */
    uint64_t keyed_topic;
    /* Requests with the same lane, such as the sends to one queue, must take effect in order. 0
     * means no lane. */
    uint64_t lane;
};

struct conduct conduct_of_request(const struct command *request);

enum verdict {
    VERDICT_FINAL,
    VERDICT_NO_MASTER, /* The request had no effect, and the next master may serve it. */
    /* The request had no effect, because the send that must precede it is missing. */
    VERDICT_OUT_OF_ORDER,
    VERDICT_SERIAL_TAKEN, /* The request had no effect, because its serial was already used. */
    VERDICT_UNKNOWN,
};

enum verdict verdict_of_response(int32_t code, const struct command *response);

#endif
