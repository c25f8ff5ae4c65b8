/* A node that is configured as a broker group's only member would create that group anew after
 * losing its disk. So once other nodes hold replicas, the node keeps growth marks: copies of its
 * topology outside the data directory. They are files named *.grown beside that directory, beside
 * the configuration file, and in $CACHE_DIRECTORY. Blocking; one thread at a time. */
#ifndef BROKER_FEATURES_RECORD_IO_FILES_GROWTH_MARK_H
#define BROKER_FEATURES_RECORD_IO_FILES_GROWTH_MARK_H

#include "broker/core/config/settings.h"

/* Writes the topology to each growth mark's location that is writable, if the cluster has grown.
 * Returns false if a mark is needed and none could be written. */
bool growth_mark_store(const struct settings *settings, const struct topology *topology);

/* Returns the newest topology among the growth marks that are later revisions of `stored` (any
 * mark, if `stored` is NULL), and logs a warning. NULL if there is none. The caller frees the
 * result. */
struct topology *growth_mark_load(const struct settings *settings, const struct topology *stored,
                                  const struct log *log);

#endif
