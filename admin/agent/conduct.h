/* How the agent treats a request and its response, by the broker's request table. Pure. */
#ifndef ADMIN_AGENT_CONDUCT_H
#define ADMIN_AGENT_CONDUCT_H

#include "common/remoting/command.h"

/* If its outcome is unknown. Whatever surely did nothing is always sent again. */
enum repetition { REPEAT_NEVER, REPEAT_FREELY, REPEAT_BY_SERIAL };

struct conduct {
    enum repetition repetition;
    bool sends;      /* Its serial can name the send that must precede it. */
    bool polls;      /* A broker may hold it for long. */
    bool unanswered; /* No broker responds to it. */
    bool outlives;   /* The application may leave without waiting for it. */
    bool replaces;   /* It makes the earlier requests of its lane pointless, so it awaits none. */
    uint64_t keyed_topic; /* A hash of its topic if it has an idempotency key; else 0. */
    uint64_t lane;        /* Requests of one lane take effect in their order; 0: it has none. */
};

struct conduct conduct_of_request(const struct command *request);

enum verdict {
    VERDICT_FINAL,
    VERDICT_NO_MASTER,    /* Nothing was done, and the next master may do it. */
    VERDICT_OUT_OF_ORDER, /* Nothing was done. */
    VERDICT_SERIAL_TAKEN, /* Nothing was done. */
    VERDICT_UNKNOWN,
};

enum verdict verdict_of_response(int32_t code, const struct command *response);

#endif
