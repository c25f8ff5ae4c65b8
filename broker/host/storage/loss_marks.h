/* Markers that remember a loss of data across restarts. Each is an empty directory in the data
 * directory. Blocking; any thread. Errors are logged. */
#ifndef BROKER_HOST_STORAGE_LOSS_MARKS_H
#define BROKER_HOST_STORAGE_LOSS_MARKS_H

#include "broker/core/config/settings.h"

/* The metadata group's log has given up entries, and the cluster record has not been told yet. */
#define MARK_LOST_ENTRIES "raftmq.lost-entries"
/* A broker group of this node began again without its data. Only an operator removes this
 * marker. */
#define MARK_REFOUNDED "raftmq.refounded"

bool loss_mark_exists(const struct settings *settings, const char *mark);
/* Creates the marker. Returns true once it is durable. */
bool loss_mark_set(const struct settings *settings, const char *mark, const struct log *log);
void loss_mark_clear(const struct settings *settings, const char *mark, const struct log *log);

#endif
