/* A node that is configured as a group's only member would found it again on a new disk. Once other
 * nodes hold replicas, it keeps copies of its topology outside the data directory, in files named
 * *.grown: beside that directory, beside its configuration file, and in $CACHE_DIRECTORY.
 * Blocking; one thread at a time. */
#ifndef BROKER_FEATURES_RECORD_IO_FILES_GROWTH_MARK_H
#define BROKER_FEATURES_RECORD_IO_FILES_GROWTH_MARK_H

#include "broker/core/config/settings.h"

/* Writes wherever it may. False if a mark is needed and no place takes it. */
bool growth_mark_store(const struct settings *settings, const struct topology *topology);

/* The caller frees the result, which is logged. NULL unless a mark is a later revision of `stored`,
 * which may be NULL. */
struct topology *growth_mark_load(const struct settings *settings, const struct topology *stored,
                                  const struct log *log);

#endif
