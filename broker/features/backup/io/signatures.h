/* Signatures: each writer leaves one in catalog/ before it uploads anything. They list the lineages
 * of an archive, and show a group that a copy of it writes to its lineage. Blocking; any thread.
 * Errors are those of archive.h. */
#ifndef BROKER_FEATURES_BACKUP_IO_SIGNATURES_H
#define BROKER_FEATURES_BACKUP_IO_SIGNATURES_H

#include "broker/features/backup/io/backup_names.h"

enum { LINEAGES_MAX = 16384 };

struct signature {
    struct backup_place place;
    struct name cluster;
    uint64_t cluster_id; /* Of the cluster record; 0: there is none. */
    uint64_t parent;     /* As in struct machine_backup, */
    uint64_t began_ms;   /* as is this. */
    uint32_t seed;       /* Of the frames' checksums. */
    bool states;         /* The backup has a statement (statement.h), or soon will. */
};

WARN_UNUSED enum status signature_put(struct archive *archive, struct object_call *call,
                                      const struct signature *signature,
                                      struct backup_writer writer);

/* The newest one of a lineage that can be read, with the last cluster id that was known. */
WARN_UNUSED enum status signature_get(struct archive *archive, struct object_call *call,
                                      uint64_t lineage, struct signature *signature);

/* Appends each lineage as a uint64_t. Further error: STATUS_LIMIT. */
WARN_UNUSED enum status lineages_list(struct archive *archive, struct object_call *call,
                                      struct buf *lineages);

#endif
