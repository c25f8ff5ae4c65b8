/* Finds out whether the group can take over the route at each of the source's nameservers, and
 * after the switch whether it has. It connects as a broker does to register, but registers nothing.
 *
 * A cluster with a different cluster key can never take those routes, and its clients are meant to
 * use its own nameservers. So the routes are expected only once a nameserver has admitted this
 * cluster. The engine's notes record that ("routeOpen"), and also a complete takeover
 * ("routeTaken"). Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_ROUTE_WATCH_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_ROUTE_WATCH_H

#include "broker/features/mirror/engine/links/source.h"

enum route_verdict {
    ROUTE_UNKNOWN,
    ROUTE_OPEN,
    /* A nameserver would keep routing to the source, so a cut-over must not fence it. */
    ROUTE_BLOCKED,
    ROUTE_LEFT,    /* This group is not expected to take over the source's routes. */
    ROUTE_PENDING, /* The group has switched, but some nameserver does not route to it yet. */
    ROUTE_TAKEN,
};

enum nameserver_finding {
    NAMESERVER_SILENT,
    NAMESERVER_CLOSED, /* The nameserver responds, but would reject this cluster's registration. */
    NAMESERVER_OPEN,
};

/* A zeroed struct is valid. It must not move in memory. */
struct route_watch {
    struct rounds rounds;
    enum { WATCH_IDLE, WATCH_LISTING, WATCH_KNOCKING, WATCH_READING_SETTINGS } state;
    size_t at; /* The index of the nameserver that is being asked. */
    unsigned tries;
    struct side side;
    struct peer peer;
    struct call call;
    enum nameserver_finding findings[SOURCE_REPLICAS_MAX];
    /* The master that each nameserver lists for this group; port 0 if none. */
    struct host masters[SOURCE_REPLICAS_MAX];
    /* A nameserver that the source uses but the mirror was not told of; port 0 if none. */
    struct host unnamed;
    uint64_t switched_ms; /* When the first check after the switch began. */
    enum route_verdict verdict;
    /* The reason for the verdict or a remark on it, for the operator; may be empty. */
    char text[PROBLEM_TEXT_SIZE / 2];
};

void route_watch_close(struct route_watch *watch);
void route_watch_step(struct route_watch *watch, struct context *context,
                      const struct source_broker *source, bool promoted);
/* Returns a static string. */
const char *route_verdict_name(enum route_verdict verdict);

#endif
