/* Remoting requests whose results are polled. A part of the engine embeds its calls and may drop
 * them at any time, so no callback outlives its state. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CALL_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CALL_H

#include "broker/features/mirror/engine/ports.h"
#include "common/base/list.h"
#include "common/remoting/draft.h"
#include "common/remoting/security/signature.h"

enum { CALL_TIMEOUT_MS = 15000, CALL_WHY_SIZE = 240 };

/* What the connections to one side share. Zeroed but for `ports` and `options`, it is valid. */
struct side {
    const struct mirror_ports *ports;
    struct peer_options options;
    struct credentials credentials;
    struct signer signer;
    int64_t mirror_id; /* If not 0, each request states it. */
    uint64_t breaks;   /* Calls that lost their connection, or got none. */
    uint64_t heard_ms; /* Of the last success. */
};

/* One connection. It borrows `side`, which its owner sets. */
struct peer {
    struct side *side;
    struct host host; /* Port 0: none, and calls fail. */
    void *remote;
};

/* Calls that are under way to another host fail. */
void peer_point(struct peer *peer, struct host host);
void peer_close(struct peer *peer);

/* Puts `node` on `list` when a call ends. */
struct waker {
    struct list node;
    struct list *list;
};

void waker_wake(struct waker *waker);

enum call_state { CALL_IDLE, CALL_WAITING, CALL_DONE };

/* A zeroed call is idle. It must not move while it waits. */
struct call {
    enum call_state state;
    enum status status;       /* The transport's, or else what the response states. */
    struct command *response; /* Owned; NULL if there is none. */
    struct waker *waker;      /* May be NULL. */
    struct call_ticket *ticket;
};

/* Signs and sends the request of an idle call. It may be done at once. */
void call_send(struct call *call, struct peer *peer, struct draft *draft, uint64_t timeout_ms);
/* Sends the request if the call is idle. True once it is done. */
bool call_run(struct call *call, struct peer *peer, struct draft *draft);
/* The same for a request without fields. */
bool call_ask(struct call *call, struct peer *peer, int32_t code);
/* Makes it idle; a response that is due is dropped. */
void call_reset(struct call *call);

static inline bool call_ok(const struct call *call)
{
    return call->state == CALL_DONE && call->status == STATUS_OK;
}

/* The response code; -1 without a response. */
int32_t call_code(const struct call *call);
/* Borrows until the reset; empty without a response. */
struct slice call_body(const struct call *call);
/* False if the field is absent, negative or no number. */
bool call_number(const struct call *call, const char *name, int64_t *out);
bool call_flag(const struct call *call, const char *name);
/* Paged requests: `after` is empty for the first page. call_turn_page() resets the call, and
 * returns whether a page follows; if none does, `after` is empty again. If the call found its place
 * stale, because the peer's leader has changed, draft_after() begins anew. */
void draft_after(struct draft *draft, const struct call *call, struct buf *after);
bool call_turn_page(struct call *call, struct buf *after);
/* Whether the same request may succeed later. */
bool call_may_retry(const struct call *call);
/* Why it failed, for the operator. Returns `to`. */
const char *call_why(const struct call *call, char to[CALL_WHY_SIZE]);

#endif
