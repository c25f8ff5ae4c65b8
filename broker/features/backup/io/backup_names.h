/* The objects of a backup, and their names. Numbers are 16 hex digits, so names sort by them.
 *
 *   catalog/LINEAGE/WRITER                                    a writer's signature (signatures.h)
 *   LINEAGE/GROUP/log/FIRST-LAST-POSITION-TERM-TIME-WRITER    frames of one segment (log_frame.h)
 *   LINEAGE/GROUP/image/INDEX-WRITER-ATTEMPT-PART             a part of a store (store_image.h)
 *   LINEAGE/GROUP/checkpoint/INDEX-WRITER-ATTEMPT-TERM-TIME-LOG_FIRST-PARTS   written after them
 *   LINEAGE/GROUP/statement                                   how far it is complete (statement.h)
 *
 * WRITER is two numbers (backup.h). Only the statement ever gets another content. A listing alone
 * tells what can be restored. Pure. */
#ifndef BROKER_FEATURES_BACKUP_IO_BACKUP_NAMES_H
#define BROKER_FEATURES_BACKUP_IO_BACKUP_NAMES_H

#include "broker/features/backup/state/backup_state.h"
#include "common/archive/archive.h"
#include "common/base/name.h"

enum {
    /* Bytes at which an object of the log ends, unless its only frame is larger. */
    LOG_OBJECT_TARGET = LIMITS_PICK(8 * 1024, 48) * 1024,
    LOG_OBJECT_MAX = LOG_OBJECT_TARGET + ENTRY_SIZE_MAX,
    IMAGE_PART_SIZE = LIMITS_PICK(8 * 1024, 16) * 1024,
};

struct backup_place {
    uint64_t lineage;
    struct name group;
};

struct log_object {
    uint64_t first; /* Indexes of entries. */
    uint64_t last;
    uint64_t position; /* Of the first frame. */
    uint64_t term;     /* Of the last entry. */
    uint64_t time_ms;  /* The latest of its entries; 0 if none has a time. */
    struct backup_writer writer;
};

struct checkpoint_object {
    uint64_t index; /* The store holds the state after this entry. */
    struct backup_writer writer;
    uint64_t attempt;
    uint64_t term;      /* Of that entry. */
    uint64_t time_ms;   /* Not before that entry's. */
    uint64_t log_first; /* The state needs the log from this position on. */
    uint64_t parts;
};

struct object_key {
    char text[OBJECT_KEY_SIZE];
};

#define CATALOG_PREFIX "catalog/"

/* Prefixes. `folder` is "log/", "image/", "checkpoint/", or "" for all that the group has. */
struct object_key backup_prefix(const struct backup_place *place, const char *folder);
struct object_key signatures_prefix(uint64_t lineage);
struct object_key log_prefix(const struct backup_place *place, uint64_t first);
/* Of the image's parts in "image/", and of their checkpoint in "checkpoint/". */
struct object_key attempt_prefix(const struct backup_place *place, const char *folder,
                                 const struct checkpoint_object *checkpoint);

struct object_key signature_key(uint64_t lineage, struct backup_writer writer);
struct object_key log_key(const struct backup_place *place, const struct log_object *object);
struct object_key checkpoint_key(const struct backup_place *place,
                                 const struct checkpoint_object *checkpoint);
struct object_key image_key(const struct backup_place *place,
                            const struct checkpoint_object *checkpoint, uint64_t part);

/* Each takes a key that was listed in its folder. False if a backup has no such name. */
bool signature_key_parse(const char *key, uint64_t *lineage, struct backup_writer *writer);
bool log_key_parse(const char *key, struct log_object *object);
bool checkpoint_key_parse(const char *key, struct checkpoint_object *checkpoint);
/* Sets index, writer and attempt, and zeroes the rest. */
bool image_key_parse(const char *key, struct checkpoint_object *checkpoint);

/* Exactly 16 lower-case hex digits at the start of the text. */
bool backup_number_parse(const char *text, uint64_t *number);

#endif
