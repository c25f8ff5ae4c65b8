/* The broker groups of the cluster: those of the topology, this node's own, and those that a
 * nameserver lists.
 * Gateway thread. */
#ifndef BROKER_GRPC_LINKS_CATALOG_H
#define BROKER_GRPC_LINKS_CATALOG_H

#include "broker/core/config/settings.h"
#include "broker/grpc/links/link.h"

/* Groups that are retired while the gateway runs keep their place. */
enum { TARGETS_MAX = 256 };

/* Who says whether a group is in use, and where it is. */
enum target_source {
    TARGET_BY_NAMESERVER,
    TARGET_CONFIGURED,
    TARGET_RECORDED,
    TARGET_UNLISTED, /* By the topology: it serves only receipts and tokens that name it. */
};

/* A broker group, or the nameservers. It lives as long as the gateway. */
struct target {
    struct name name;
    size_t index; /* In catalog.known. */
    bool local;   /* This node has a replica, which is the first address. */
    enum target_source source;
    struct link_addresses addresses;
    uint64_t listed_ms;      /* When a nameserver last listed it. */
    uint64_t avoid_until_ms; /* It failed: prefer other groups where there is a choice. */
    struct link link;
};

struct catalog {
    const struct gateway_ports *ports;
    const struct settings *settings;
    struct target nameservers;
    size_t known_count;
    struct target *known[TARGETS_MAX];
    size_t count;
    struct target *groups[TARGETS_MAX]; /* Those still in the cluster, sorted by name. */
    uint64_t refresh_ms;
    size_t failures;
    bool ready; /* There is a group, and a nameserver has responded or all have been tried. */
    bool asked; /* The second of these. */
};

/* Borrows ports and settings for life. The catalog must be zeroed, and must not move. */
void catalog_init(struct catalog *catalog, const struct gateway_ports *ports,
                  const struct settings *settings);
/* Take the groups and their replicas from a topology, which it borrows until it returns. */
void catalog_follow(struct catalog *catalog, const struct topology *topology);
/* Ask a nameserver, if that is due. */
void catalog_refresh(struct catalog *catalog);
void catalog_disconnect(struct catalog *catalog);
void catalog_close(struct catalog *catalog);

/* NULL if there is no such group. */
struct target *catalog_find(const struct catalog *catalog, struct slice name);
/* A group for a request that any can serve. The catalog is ready. */
struct target *catalog_any(const struct catalog *catalog);

void target_avoid(struct target *target);
bool target_avoided(const struct target *target);

#endif
