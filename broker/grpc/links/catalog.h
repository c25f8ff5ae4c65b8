/* The gateway must reach every broker group, including those with no replica on this node. The
 * catalog lists the groups and their addresses, from three sources: the topology, this node's
 * settings, and a nameserver. Gateway thread. */
#ifndef BROKER_GRPC_LINKS_CATALOG_H
#define BROKER_GRPC_LINKS_CATALOG_H

#include "broker/core/config/settings.h"
#include "broker/grpc/links/link.h"

/* The most broker groups that a catalog can know. A group that is retired while the gateway runs
 * keeps its slot. */
enum { TARGETS_MAX = 256 };

/* The source that decides whether a broker group is in use, and which addresses it has. */
enum target_source {
    TARGET_BY_NAMESERVER,
    TARGET_CONFIGURED,
    TARGET_RECORDED,
    /* The topology no longer lists the group. It serves only receipt handles and transaction ids
     * that name it. */
    TARGET_UNLISTED,
};

/* A destination of the gateway's requests: one broker group, or the nameservers. It lives as long
 * as the gateway. */
struct target {
    struct name name;
    size_t index; /* The target's index in catalog.known. */
    bool local;   /* This node has a replica of the group, and its address comes first. */
    enum target_source source;
    struct link_addresses addresses;
    /* Of a local group: its number, and its replicas' addresses by node id; port 0: unknown. */
    int32_t number;
    struct host replicas[NODE_ID_MAX + 1];
    uint64_t listed_ms; /* When a nameserver last listed the group. */
    /* The group failed recently. Until this time, other groups are preferred where there is a
     * choice. */
    uint64_t avoid_until_ms;
    bool keeps_unlisted; /* `addresses` has one that the last list of a nameserver lacked. */
    struct link link;
    struct probe *probes[LINK_ADDRESSES_MAX]; /* One for each address, or NULL; see probes.h. */
};

struct catalog {
    const struct gateway_ports *ports;
    const struct settings *settings;
    struct target nameservers;
    size_t known_count;
    struct target *known[TARGETS_MAX];
    size_t count;
    /* The known groups that are still in the cluster, sorted by name. */
    struct target *groups[TARGETS_MAX];
    uint64_t refresh_ms;
    size_t failures;
    bool ready; /* Calls can be served: at least one group is known, and `asked` is set. */
    bool asked; /* A nameserver has responded, or all of them have been tried. */
};

/* Borrows `ports` and `settings` for the catalog's lifetime. The catalog must be zeroed, and must
 * not move. */
void catalog_init(struct catalog *catalog, const struct gateway_ports *ports,
                  const struct settings *settings);
/* Updates the groups and their replicas from `topology`, which is borrowed only during the call. */
void catalog_follow(struct catalog *catalog, const struct topology *topology);
/* Asks a nameserver for the cluster's broker groups, if a refresh is due. */
void catalog_refresh(struct catalog *catalog);
void catalog_disconnect(struct catalog *catalog);
void catalog_close(struct catalog *catalog);

/* NULL if there is no such group. */
struct target *catalog_find(const struct catalog *catalog, struct slice name);
/* Chooses a broker group for a request that any group can serve. The catalog must be ready. */
struct target *catalog_any(const struct catalog *catalog);

void target_avoid(struct target *target);
bool target_avoided(const struct target *target);

#endif
