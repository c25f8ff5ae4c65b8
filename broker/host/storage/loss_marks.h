/* Empty directories in the data directory that remember a loss across restarts. Blocking; any
 * thread. Errors are logged. */
#ifndef BROKER_HOST_STORAGE_LOSS_MARKS_H
#define BROKER_HOST_STORAGE_LOSS_MARKS_H

#include "broker/core/config/settings.h"

/* The metadata group's log gave up entries, and the record has yet to hear of it. */
#define MARK_LOST_ENTRIES "raftmq.lost-entries"
/* A broker group of this node began again without its data. An operator removes it. */
#define MARK_REFOUNDED "raftmq.refounded"

bool loss_mark_exists(const struct settings *settings, const char *mark);
/* True once it is durable. */
bool loss_mark_set(const struct settings *settings, const char *mark, const struct log *log);
void loss_mark_clear(const struct settings *settings, const char *mark, const struct log *log);

#endif
