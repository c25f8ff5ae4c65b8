/* Packs as objects of the archive: `<lineage>/<broker group>/history/<id>`, with both numbers as 16
 * hex digits. Any thread. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_READERS_PACK_NAMES_H
#define BROKER_FEATURES_TIERING_REQUESTS_READERS_PACK_NAMES_H

#include "broker/features/tiering/state/pack.h"
#include "common/archive/archive.h"

enum { PACK_NAME_SIZE = 320 };

/* With the last slash. */
void pack_folder(uint64_t lineage, const char *group, char name[PACK_NAME_SIZE]);
void pack_name(uint64_t lineage, const char *group, uint64_t id, char name[PACK_NAME_SIZE]);
/* The id in what follows the folder; false if that is no pack's name. */
bool pack_name_parse(const char *rest, uint64_t *id);

static inline struct archive_range pack_archive_range(struct pack_range range, uint32_t pack_size)
{
    return (struct archive_range){range.at, range.size, pack_size};
}

/* Errors: STATUS_CORRUPT, with a reason. */
WARN_UNUSED enum status pack_object_check(struct object_call *call, const char *name,
                                          struct pack_range range, struct slice bytes);

/* Appends a range, or nothing. Blocks. Errors as archive_read(), always with a reason. */
WARN_UNUSED enum status pack_object_read(struct archive *archive, struct object_call *call,
                                         const char *name, uint32_t pack_size,
                                         struct pack_range range, struct buf *out);

#endif
