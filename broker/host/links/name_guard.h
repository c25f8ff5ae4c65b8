/* Keeps a replica from registering under a broker name that another broker holds.
 *
 * A registration replaces the route of its name, at Apache's nameserver as at ours. So each
 * nameserver is first asked for its brokers. A foreign address under our name holds us back until
 * the nameserver drops it, since it may be a dead one of our own. If it is seen alive, only an
 * operator ends the wait: that broker may merely be restarting. A nameserver at which the name was
 * free is not asked again. Loop thread only. */
#ifndef BROKER_HOST_LINKS_NAME_GUARD_H
#define BROKER_HOST_LINKS_NAME_GUARD_H

#include "broker/core/broker.h"
#include "broker/host/links/source_route.h"
#include "common/net/rpc.h"

/* Places for the configured nameservers, and then for those of a mirror's source. */
enum { NAME_CHECKS_MAX = NAMESERVERS_MAX + MIRROR_NAMESERVERS_MAX };

enum name_state {
    NAME_UNKNOWN,
    NAME_LISTED, /* With a foreign address that has not responded. */
    NAME_TAKEN,
    NAME_FREE,
};

/* The name at one nameserver. */
struct name_check {
    struct name_guard *guard;
    enum name_state state;
    struct conn *conn; /* That carries the request under way; NULL: none is. */
    uint64_t due_ms;   /* Monotonic: of the next request; 0: there has been none. */
    bool tried;        /* A request has ended. */
    bool beside_ours;  /* The nameserver lists a member of our group too. */
    char holder[HOST_TEXT_SIZE];
    uint64_t error_due_ms; /* Monotonic: when NAME_TAKEN is logged; UINT64_MAX: it was. */
    struct conn *probe;    /* To the holder; NULL: none is open. */
};

struct name_guard {
    uv_loop_t *loop;
    struct broker *broker;
    struct rpc *rpc;
    void (*on_change)(void *context); /* Registering may be allowed now. */
    void *context;
    bool established; /* It has registered somewhere. */
    uint64_t rounds;  /* Listings that it has judged. */
    struct name_check checks[NAME_CHECKS_MAX];
};

/* Set the fields up to `context` first. */
void name_guard_init(struct name_guard *guard);
/* Its requests to nameservers must have ended. */
void name_guard_close(struct name_guard *guard);

/* Another nameserver takes this index. Its requests must have ended. */
void name_guard_forget(struct name_guard *guard, size_t index);

/* Ask nameserver `index` over this connection, if that is due. */
void name_guard_poll(struct name_guard *guard, size_t index, struct conn *conn);
/* May the replica register at that nameserver now? A yes is final. */
bool name_guard_admits(struct name_guard *guard, size_t index);
/* The address that holds the name at some nameserver, borrowed until the loop runs; NULL: none. */
const char *name_guard_holder(const struct name_guard *guard);

#endif
