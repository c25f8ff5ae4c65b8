/* This folder connects the engine to the source and to the local replica. This file has remoting
 * requests whose results are polled. Each component embeds its calls and may drop them at any time,
 * so no callback outlives its state. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CALL_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CALL_H

#include "broker/features/mirror/engine/ports.h"
#include "common/base/list.h"
#include "common/remoting/draft.h"
#include "common/remoting/security/signature.h"

enum { CALL_TIMEOUT_MS = 15000, CALL_WHY_SIZE = 240 };

/* What all connections to the source, or all to the local cluster, share. Only `ports` and
 * `options` must be set; the rest may be zero. */
struct side {
    const struct mirror_ports *ports;
    struct peer_options options;
    struct credentials credentials;
    struct signer signer;
    int64_t mirror_id; /* If not 0, each request carries this id in FIELD_MIRROR. */
    uint64_t breaks;   /* Counts the calls that got no response, and the changes of address. */
    uint64_t heard_ms; /* The monotonic time of the last successful response. */
};

/* One connection, opened on demand. It borrows `side`, which the caller sets. */
struct peer {
    struct side *side;
    struct host host; /* With port 0 there is no address, and calls fail. */
    void *remote;
};

/* Sets the peer's address. Calls in flight to a previous address fail. */
void peer_point(struct peer *peer, struct host host);
void peer_close(struct peer *peer);

/* Appends `node` to `list` when a call ends, so that its owner need not poll every call. */
struct waker {
    struct list node;
    struct list *list;
};

void waker_wake(struct waker *waker);

enum call_state { CALL_IDLE, CALL_WAITING, CALL_DONE };

/* One request and its result. A zeroed call is idle. It must not move in memory while it waits. */
struct call {
    enum call_state state;
    enum status status;       /* The transport's error, or else the status in the response. */
    struct command *response; /* Owned by the call; NULL if no response has arrived. */
    struct waker *waker;      /* May be NULL. */
    struct call_ticket *ticket;
};

/* Signs and sends a request. The call must be idle, and may be done as soon as this returns. */
void call_send(struct call *call, struct peer *peer, struct draft *draft, uint64_t timeout_ms);
/* Sends the request if the call is idle. Returns true once the call is done. */
bool call_run(struct call *call, struct peer *peer, struct draft *draft);
/* Like call_run(), for a request that has only a code. */
bool call_ask(struct call *call, struct peer *peer, int32_t code);
/* Makes the call idle. A response that arrives later is dropped. */
void call_reset(struct call *call);

static inline bool call_ok(const struct call *call)
{
    return call->state == CALL_DONE && call->status == STATUS_OK;
}

/* The response code; -1 without a response. */
int32_t call_code(const struct call *call);
/* Returns the response's body, valid until call_reset(); empty without a response. */
struct slice call_body(const struct call *call);
/* Reads a header field of the response. Returns false if it is absent, negative or not a number. */
bool call_number(const struct call *call, const char *name, int64_t *out);
bool call_flag(const struct call *call, const char *name);
/* Helpers for paged requests; `after` is the paging cursor, empty for the first page. draft_after()
 * adds it to a request, but restarts from the first page if the call failed with STATUS_STALE
 * because the peer's leader has changed. call_turn_page() resets the call, and returns whether a
 * page follows; if none does, `after` is empty again. */
void draft_after(struct draft *draft, const struct call *call, struct buf *after);
bool call_turn_page(struct call *call, struct buf *after);
/* Whether the same request may succeed later. */
bool call_may_retry(const struct call *call);
/* Writes why the call failed, for the operator, and returns `to`. */
const char *call_why(const struct call *call, char to[CALL_WHY_SIZE]);

#endif
