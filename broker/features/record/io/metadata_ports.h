/* Decides whether a node may take the metadata group's default ports. They lie one below the node's
 * own ports, where a separately configured broker may run, and that broker must find them free
 * after each of its restarts. Blocking; the steward's thread. Times are monotonic milliseconds. */
#ifndef BROKER_FEATURES_RECORD_IO_METADATA_PORTS_H
#define BROKER_FEATURES_RECORD_IO_METADATA_PORTS_H

#include "broker/core/config/settings.h"

struct metadata_ports {
    const struct settings *settings;
    const struct log *log;
    enum { PORTS_OURS, PORTS_NEW, PORTS_CEDED } state;
    /* The node leaves the ports free until this time, in case a neighboring broker is restarting
     * along with it. 0 on a new node. */
    uint64_t wait_until_ms;
};

/* Finds out at startup whether the node already uses the ports or has given them up. `has_data` is
 * true if the node has run before. */
struct metadata_ports metadata_ports_load(const struct settings *settings, const struct log *log,
                                          bool has_data, uint64_t now);

/* Call when another broker uses one of the ports. Unless the state is PORTS_OURS, the node gives
 * the ports up until an operator sets metadataPortOffset. */
void metadata_ports_cede(struct metadata_ports *ports);

#define PORTS_CEDED_TEXT                                                                           \
    METADATA_GROUP " does not run, because another broker uses its default ports; set "            \
                   "metadataPortOffset on all nodes, or set it to 0 to do without"

#endif
