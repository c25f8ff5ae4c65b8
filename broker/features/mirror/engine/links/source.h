/* Finds the source's master through its nameservers, and follows it. It keeps the addresses of the
 * source's replicas in the notes ("addresses"), for the switch. The notes also have the brokers
 * that its cluster had at first ("cluster", "brokers"). Engine thread. */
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
    struct side side; /* The nameservers'. */
    struct peer nameserver;
    struct host_list nameservers;
    size_t attempt;
    struct call call;
    struct rounds rounds;
    bool asking;
    uint64_t breaks;
    char *trust;
    struct name cluster;
    struct host listed; /* Id 0 in the last route, whoever that is; port 0: none. */
    json_t *added; /* Brokers of that cluster that came later: an address by name. May be NULL. */
    bool leaves_routes; /* The operator does not expect the routes at its nameservers. */
    bool pinned;        /* By a cut-over: the master stays, whatever the route says. */
};

/* `description` is the "source" of MIRROR_SOURCE. Both structs must not move. */
void source_init(struct source_broker *source, struct context *context, const json_t *description);
void source_release(struct source_broker *source, struct context *context);
void source_step(struct source_broker *source, struct context *context);
void source_point(struct context *context, struct host master);

/* Returns the addresses in a nameserver's entry that are not this group's, and until the switch
 * adds them to the notes. Sets *master if the entry has one, whoever that is. */
struct host_list source_note_listing(struct context *context, const struct broker_data *broker,
                                     struct host *master);
/* The source's replicas, as the notes have them. */
struct host_list source_replicas(const struct context *context);
bool host_list_has(const struct host_list *list, struct host host);
/* Adds the addresses of a text that separates them by semicolons, as far as they fit. */
void host_list_add_text(struct host_list *list, struct slice text);
bool host_is_own(const struct mirror_group *group, struct host host);

/* A value in the body of GET_BROKER_CONFIG; false if the key is absent. Borrows. */
bool config_value(struct slice config, const char *key, struct slice *value);
bool config_is(struct slice config, const char *key, const char *value);

#endif
