/* The systemd drop-in with which `cluster init` and `node init` open the units' sandbox for a
 * host's directories. Pure. */
#ifndef ADMIN_CLUSTER_SETUP_DROP_IN_H
#define ADMIN_CLUSTER_SETUP_DROP_IN_H

#include "common/base/buf.h"

#define DROP_IN_FILE "paths.conf"

/* The texts are borrowed. */
struct drop_in {
    const char *data;
    const char *archive; /* The value of archiveUrl, or "". */
    bool nameserver;     /* `data` has the directories `broker` and `nameserver`. */
};

bool drop_in_is_needed(const struct drop_in *drop_in);

/* Appends the content of DROP_IN_FILE. */
void drop_in_put(const struct drop_in *drop_in, struct buf *out);

/* Appends the indented commands that create the directories and install the file, if it is needed.
 */
void drop_in_put_commands(const struct drop_in *drop_in, struct buf *out);

#endif
