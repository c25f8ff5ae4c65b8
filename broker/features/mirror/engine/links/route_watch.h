/* Finds out whether the group can take the route at each of the source's nameservers, and after the
 * switch whether it has. It connects as the registrar would, but registers nothing.
 *
 * A cluster with a key of its own never could, and its clients are meant to ask its own
 * nameservers. So the routes are expected only once a nameserver has admitted this cluster, which
 * the notes keep ("routeOpen"), as they do a complete takeover ("routeTaken"). Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_ROUTE_WATCH_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_ROUTE_WATCH_H

#include "broker/features/mirror/engine/links/source.h"

enum route_verdict {
    ROUTE_UNKNOWN,
    ROUTE_OPEN,
    ROUTE_BLOCKED, /* A cut-over must not fence. */
    ROUTE_LEFT,    /* It is not expected. */
    ROUTE_PENDING, /* After the switch, as the next one. */
    ROUTE_TAKEN,
};

enum nameserver_finding {
    NAMESERVER_SILENT,
    NAMESERVER_CLOSED, /* It responds, but would take no registration from this cluster. */
    NAMESERVER_OPEN,
};

/* Zeroed, it is valid. It must not move. */
struct route_watch {
    struct rounds rounds;
    enum { WATCH_IDLE, WATCH_LISTING, WATCH_KNOCKING, WATCH_READING_SETTINGS } state;
    size_t at; /* The nameserver that is being asked. */
    unsigned tries;
    struct side side;
    struct peer peer;
    struct call call;
    enum nameserver_finding findings[SOURCE_REPLICAS_MAX];
    struct host masters[SOURCE_REPLICAS_MAX]; /* That each lists; port 0: none. */
    struct host unnamed;  /* A nameserver of the source that the mirror lacks; port 0: none. */
    uint64_t switched_ms; /* When it first looked after the switch. */
    enum route_verdict verdict;
    char text[PROBLEM_TEXT_SIZE / 2]; /* The reason for the verdict, a note, or empty. */
};

void route_watch_close(struct route_watch *watch);
void route_watch_step(struct route_watch *watch, struct context *context,
                      const struct source_broker *source, bool promoted);
/* Static text. */
const char *route_verdict_name(enum route_verdict verdict);

#endif
