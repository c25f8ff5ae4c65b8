/* Keeps a replica from registering under a broker name that another broker holds.
 *
 * A registration replaces the route of its name, at Apache's nameserver as at ours. So the replica
 * first asks each nameserver for its brokers. If a foreign address is listed under its name, it
 * waits until the nameserver drops that address, which may be a dead former member's. If the
 * address is seen alive, only an operator ends the wait, since that broker may merely be
 * restarting. A nameserver at which the name was free is not asked again. Loop thread only. */
#ifndef BROKER_HOST_LINKS_NAME_GUARD_H
#define BROKER_HOST_LINKS_NAME_GUARD_H

#include "broker/core/broker.h"
#include "broker/host/links/source_route.h"
#include "common/net/rpc.h"

/* There is one check for each configured nameserver, followed by one for each nameserver of a
 * mirror's source cluster. */
enum { NAME_CHECKS_MAX = NAMESERVERS_MAX + MIRROR_NAMESERVERS_MAX };

enum name_state {
    NAME_UNKNOWN,
    NAME_LISTED, /* The name is listed with a foreign address that has not responded. */
    NAME_TAKEN,
    NAME_FREE,
};

/* What is known about the broker name at one nameserver. */
struct name_check {
    struct name_guard *guard;
    enum name_state state;
    struct conn *conn; /* The connection of the request under way; NULL if there is none. */
    uint64_t due_ms;   /* Monotonic time of the next request; 0 before the first. */
    bool tried;        /* At least one request to this nameserver has ended. */
    bool beside_ours;  /* The nameserver also lists a member of this broker group under the name. */
    char holder[HOST_TEXT_SIZE];
    uint64_t error_due_ms; /* Monotonic time at which to log NAME_TAKEN; UINT64_MAX once logged. */
    /* The connection that tests whether `holder` is alive; NULL if none is open. */
    struct conn *probe;
};

struct name_guard {
    uv_loop_t *loop;
    struct broker *broker;
    struct rpc *rpc;
    void (*on_change)(void *context); /* Called when registering may have become allowed. */
    void *context;
    bool established; /* The replica has been allowed to register at some nameserver. */
    uint64_t rounds;  /* The number of broker lists received from nameservers and evaluated. */
    struct name_check checks[NAME_CHECKS_MAX];
};

/* Set the fields up to `context` first. */
void name_guard_init(struct name_guard *guard);
/* The guard's requests to nameservers must have ended. */
void name_guard_close(struct name_guard *guard);

/* Resets the check at `index`, for use with another nameserver. Its requests must have ended. */
void name_guard_forget(struct name_guard *guard, size_t index);

/* Asks nameserver `index` for its brokers over this connection, if that is due. */
void name_guard_poll(struct name_guard *guard, size_t index, struct conn *conn);
/* Whether the replica may register at nameserver `index` now. Once true, it stays true. */
bool name_guard_admits(struct name_guard *guard, size_t index);
/* The foreign address that holds the broker name at some nameserver, or NULL. Borrowed until the
 * loop runs again. */
const char *name_guard_holder(const struct name_guard *guard);

#endif
