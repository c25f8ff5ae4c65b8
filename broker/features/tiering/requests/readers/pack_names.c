#include "broker/features/tiering/requests/readers/pack_names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { HEX_DIGITS = 16 };

void pack_folder(uint64_t lineage, const char *group, char name[PACK_NAME_SIZE])
{
    int size = snprintf(name, PACK_NAME_SIZE, "%016" PRIx64 "/%s/history/", lineage, group);
    ASSERT(size + HEX_DIGITS < PACK_NAME_SIZE);
    for (char *at = name; (at = strpbrk(at, "%|@")) != NULL;) {
        *at = '_'; // A group's name may contain these characters, but an object's name may not.
    }
}

void pack_name(uint64_t lineage, const char *group, uint64_t id, char name[PACK_NAME_SIZE])
{
    pack_folder(lineage, group, name);
    size_t size = strlen(name);
    snprintf(name + size, PACK_NAME_SIZE - size, "%016" PRIx64, id);
}

bool pack_name_parse(const char *rest, uint64_t *id)
{
    bool valid = strspn(rest, "0123456789abcdef") == HEX_DIGITS && rest[HEX_DIGITS] == 0;
    *id = valid ? strtoull(rest, NULL, 16) : 0;
    return valid;
}

enum status pack_object_check(struct object_call *call, const char *name, struct pack_range range,
                              struct slice bytes)
{
    return pack_range_intact(range, bytes)
               ? STATUS_OK
               : object_fail(call, STATUS_CORRUPT, "%s is not the pack that the log records", name);
}

enum status pack_object_read(struct archive *archive, struct object_call *call, const char *name,
                             uint32_t pack_size, struct pack_range range, struct buf *out)
{
    size_t begin = out->size;
    enum status status =
        archive_read(archive, call, name, pack_archive_range(range, pack_size), out);
    if (status == STATUS_NOT_FOUND) {
        return object_fail(call, status, "%s is missing", name);
    }
    if (status == STATUS_OK) {
        status = pack_object_check(call, name, range, slice_from(buf_slice(out), begin));
        out->size = status == STATUS_OK ? out->size : begin;
    }
    return status;
}
