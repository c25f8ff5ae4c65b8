/* The names of a backup's objects in the archive. A listing of the names alone tells what can be
 * restored. Numbers are 16 hex digits, so names sort by them.
 *
 *   catalog/LINEAGE/WRITER                                    a writer's signature (signatures.h)
 *   LINEAGE/GROUP/log/FIRST-LAST-POSITION-TERM-TIME-WRITER    frames of one segment (log_frame.h)
 *   LINEAGE/GROUP/image/INDEX-WRITER-ATTEMPT-PART             a part of a store (store_image.h)
 *   LINEAGE/GROUP/checkpoint/INDEX-WRITER-ATTEMPT-TERM-TIME-LOG_FIRST-PARTS   follows its parts
 *   LINEAGE/GROUP/statement                                   the backup's reach (statement.h)
 *
 * LINEAGE is the backup's random id. WRITER is two numbers that identify the uploading leader
 * (backup_state.h). Only the statement is ever overwritten with other content. Pure. */
#ifndef BROKER_FEATURES_BACKUP_IO_BACKUP_NAMES_H
#define BROKER_FEATURES_BACKUP_IO_BACKUP_NAMES_H

#include "broker/features/backup/state/backup_state.h"
#include "common/archive/archive.h"
#include "common/base/name.h"

enum {
    /* The size in bytes at which an uploaded piece of the log ends, unless its only frame is
     * larger. */
    LOG_OBJECT_TARGET = LIMITS_PICK(8 * 1024, 48) * 1024,
    LOG_OBJECT_MAX = LOG_OBJECT_TARGET + ENTRY_SIZE_MAX,
    IMAGE_PART_SIZE = LIMITS_PICK(8 * 1024, 16) * 1024,
};

struct backup_place {
    uint64_t lineage;
    struct name group;
};

struct log_object {
    uint64_t first; /* The index of the object's first entry; `last` is that of its last entry. */
    uint64_t last;
    uint64_t position; /* The log position of the object's first frame. */
    uint64_t term;     /* The term of the object's last entry. */
    uint64_t time_ms;  /* The latest time among the object's entries; 0 if none has a time. */
    struct backup_writer writer;
};

struct checkpoint_object {
    uint64_t index; /* The checkpoint holds the state after the entry with this index. */
    struct backup_writer writer;
    uint64_t attempt;
    uint64_t term; /* The term of the last entry that the checkpoint includes. */
    /* The log's time at the upload; not before that of the checkpoint's last entry. */
    uint64_t time_ms;
    uint64_t log_first; /* The checkpoint's state needs the log from this position on. */
    uint64_t parts;
};

struct object_key {
    char text[OBJECT_KEY_SIZE];
};

#define CATALOG_PREFIX "catalog/"

/* These functions return key prefixes for listings. `folder` is "log/", "image/", "checkpoint/", or
 * "" for all objects of the group. */
struct object_key backup_prefix(const struct backup_place *place, const char *folder);
struct object_key signatures_prefix(uint64_t lineage);
struct object_key log_prefix(const struct backup_place *place, uint64_t first);
/* The key prefix of one attempt to upload a checkpoint. With the folder "image/" it matches the
 * parts, and with "checkpoint/" the object that completes them. */
struct object_key attempt_prefix(const struct backup_place *place, const char *folder,
                                 const struct checkpoint_object *checkpoint);

struct object_key signature_key(uint64_t lineage, struct backup_writer writer);
struct object_key log_key(const struct backup_place *place, const struct log_object *object);
struct object_key checkpoint_key(const struct backup_place *place,
                                 const struct checkpoint_object *checkpoint);
struct object_key image_key(const struct backup_place *place,
                            const struct checkpoint_object *checkpoint, uint64_t part);

/* Each parser takes a key that was listed in the matching folder, and returns false if the key is
 * not a valid name in a backup. */
bool signature_key_parse(const char *key, uint64_t *lineage, struct backup_writer *writer);
bool log_key_parse(const char *key, struct log_object *object);
bool checkpoint_key_parse(const char *key, struct checkpoint_object *checkpoint);
/* Sets the checkpoint's index, writer and attempt from the key of one of its parts, and zeroes the
 * other members. */
bool image_key_parse(const char *key, struct checkpoint_object *checkpoint);

/* Parses exactly 16 lower-case hex digits at the start of the text. */
bool backup_number_parse(const char *text, uint64_t *number);

#endif
