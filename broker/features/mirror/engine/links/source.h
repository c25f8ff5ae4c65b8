/* Finds the source's master through its nameservers, and follows changes of master. For the switch,
 * it records the addresses of the source's replicas in the engine's notes ("addresses"). The notes
 * also keep the brokers that the source's cluster had at first ("cluster", "brokers"). Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_SOURCE_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_SOURCE_H

#include "broker/features/mirror/engine/links/context.h"
#include "common/remoting/body_route.h"

enum { SOURCE_REPLICAS_MAX = 16 };

struct host_list {
    size_t count;
    struct host hosts[SOURCE_REPLICAS_MAX];
};

struct source_broker {
    struct side side; /* The connection settings for the source's nameservers. */
    struct peer nameserver;
    struct host_list nameservers;
    size_t attempt;
    struct call call;
    struct rounds rounds;
    bool asking;
    uint64_t breaks;
    char *trust;
    struct name cluster;
    /* The master in the last route, which may be this group itself; port 0 if none. */
    struct host listed;
    /* Maps each broker that joined the source's cluster after the mirror began to an address. May
     * be NULL. */
    json_t *added;
    /* The operator does not expect this group to take over the routes at the source's
     * nameservers. */
    bool leaves_routes;
    bool pinned; /* Set by a cut-over to keep the current master, whatever the route says. */
};

/* `description` is the "source" object in the response to MIRROR_SOURCE. Neither struct may move in
 * memory afterwards. */
void source_init(struct source_broker *source, struct context *context, const json_t *description);
void source_release(struct source_broker *source, struct context *context);
void source_step(struct source_broker *source, struct context *context);
void source_point(struct context *context, struct host master);

/* Returns the addresses in a nameserver's entry that are not this group's, and until the switch
 * adds them to the engine's notes. Sets *master if the entry has a master, even if that is this
 * group. */
struct host_list source_note_listing(struct context *context, const struct broker_data *broker,
                                     struct host *master);
/* Returns the addresses of the source's replicas that the engine's notes record. */
struct host_list source_replicas(const struct context *context);
bool host_list_has(const struct host_list *list, struct host host);
/* Adds the semicolon-separated addresses in `text`, as many as fit. */
void host_list_add_text(struct host_list *list, struct slice text);
bool host_is_own(const struct mirror_group *group, struct host host);

/* Finds a value in the body of a GET_BROKER_CONFIG response; returns false if the key is absent.
 * *value borrows from `config`. */
bool config_value(struct slice config, const char *key, struct slice *value);
bool config_is(struct slice config, const char *key, const char *value);

#endif
