/* A node's copy of the topology, <storePathRootDir>/topology.json. Blocking; any thread. */
#ifndef BROKER_FEATURES_RECORD_IO_FILES_TOPOLOGY_FILE_H
#define BROKER_FEATURES_RECORD_IO_FILES_TOPOLOGY_FILE_H

#include "broker/core/config/settings.h"

#define TOPOLOGY_FILE "topology.json"

/* The caller frees the result. NULL if there is no usable file; one that cannot be read or decoded
 * is logged, if `log` is not NULL. */
struct topology *topology_file_load(const struct settings *settings, const struct log *log);

/* Durable and atomic. Errors: as file_replace(). */
WARN_UNUSED enum status topology_file_store(const struct settings *settings,
                                            const struct topology *topology);

#endif
