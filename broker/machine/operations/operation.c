/* The entry: its header, and one operation after another. */
#include "broker/machine/operation.h"

#include "broker/machine/operations/operation_decode.h"
#include "broker/machine/operations/operation_fields.h"

enum {
    ENTRY_AT_TIME = 0,
    ENTRY_AT_COUNT = 8,
    OPERATION_AT_SIZE = 0,
    OPERATION_AT_TYPE = 4,
    OPERATION_AT_VERSION = 5,
    OPERATION_AT_ZERO = 6,
};

static enum status header_decode(struct slice bytes, struct operation *operation);

void entry_begin(struct buf *entry)
{
    memset(buf_extend(entry, ENTRY_HEADER_SIZE), 0, ENTRY_HEADER_SIZE);
}

/* The newest version of a type, which is what we write; we read all. */
static uint8_t version_of(enum operation_type type)
{
    switch (type) {
    case OPERATION_HALF:
    case OPERATION_HALF_DELAYED:
    case OPERATION_OFFSETS:
    case OPERATION_GROUP_DELETE:
    case OPERATION_RECALL:
    case OPERATION_POP:
    case OPERATION_MODE_PUT:
        return VERSION_SECOND;
    default:
        return VERSION_FIRST;
    }
}

static uint8_t version_max(enum operation_type type)
{
    return type == OPERATION_MESSAGE || type == OPERATION_DELAYED || type == OPERATION_LITE_MESSAGE
               ? VERSION_SECOND
               : version_of(type);
}

void entry_operation_set_version(struct buf *entry, size_t begin, uint8_t version)
{
    uint8_t *header = entry->data + begin;
    ASSERT(version >= VERSION_FIRST && version <= version_max(header[OPERATION_AT_TYPE]));
    header[OPERATION_AT_VERSION] = version;
}

size_t entry_operation_begin(struct buf *entry, enum operation_type type)
{
    ASSERT(entry->size >= ENTRY_HEADER_SIZE);
    size_t begin = entry->size;
    uint8_t *header = buf_extend(entry, OPERATION_HEADER_SIZE);
    memset(header, 0, OPERATION_HEADER_SIZE);
    header[OPERATION_AT_TYPE] = (uint8_t)type;
    header[OPERATION_AT_VERSION] = version_of(type);
    return begin;
}

void entry_operation_end(struct buf *entry, size_t begin)
{
    size_t size = entry->size - begin - OPERATION_HEADER_SIZE;
    ASSERT(size <= ENTRY_SIZE_MAX);
    le32_put(entry->data + begin + OPERATION_AT_SIZE, (uint32_t)size);
    le32_put(entry->data + ENTRY_AT_COUNT, entry_count(entry) + 1);
}

uint32_t entry_count(const struct buf *entry)
{
    ASSERT(entry->size >= ENTRY_HEADER_SIZE);
    return le32_get(entry->data + ENTRY_AT_COUNT);
}

static const uint8_t *header_after(const struct buf *entry, size_t end)
{
    size_t at = end == 0 ? ENTRY_HEADER_SIZE : end;
    ASSERT(at + OPERATION_HEADER_SIZE <= entry->size);
    return entry->data + at;
}

enum operation_type entry_type_after(const struct buf *entry, size_t end)
{
    return (enum operation_type)header_after(entry, end)[OPERATION_AT_TYPE];
}

size_t entry_copy_after(const struct buf *entry, size_t end, struct buf *to)
{
    const uint8_t *header = header_after(entry, end);
    size_t size = OPERATION_HEADER_SIZE + le32_get(header + OPERATION_AT_SIZE);
    if (to != NULL) {
        buf_put(to, header, size);
        entry_operation_end(to, to->size - size);
    }
    return (size_t)(header - entry->data) + size;
}

void entry_finish(struct buf *entry, uint64_t time_ms)
{
    ASSERT(entry->size >= ENTRY_HEADER_SIZE);
    le64_put(entry->data + ENTRY_AT_TIME, time_ms);
}

enum status entry_reader_init(struct entry_reader *reader, struct slice payload)
{
    if (payload.size < ENTRY_HEADER_SIZE) {
        return STATUS_MALFORMED;
    }
    *reader = (struct entry_reader){
        .payload = payload,
        .at = ENTRY_HEADER_SIZE,
        .left = le32_get(payload.data + ENTRY_AT_COUNT),
        .time_ms = le64_get(payload.data + ENTRY_AT_TIME),
    };
    return STATUS_OK;
}

enum status entry_reader_next(struct entry_reader *reader, struct operation *operation)
{
    if (reader->left == 0) {
        return reader->at == reader->payload.size ? STATUS_NOT_FOUND : STATUS_MALFORMED;
    }
    enum status status = operation_decode(slice_from(reader->payload, reader->at), operation);
    if (status != STATUS_OK) {
        return status;
    }
    operation->offset = reader->at;
    reader->at += OPERATION_HEADER_SIZE + operation->body.size;
    reader->left--;
    return STATUS_OK;
}

bool entry_reader_find(struct entry_reader *reader, enum operation_type type,
                       struct operation *operation)
{
    while (reader->left > 0 &&
           header_decode(slice_from(reader->payload, reader->at), operation) == STATUS_OK) {
        if (operation->type == type) {
            return entry_reader_next(reader, operation) == STATUS_OK;
        }
        reader->at += OPERATION_HEADER_SIZE + operation->body.size;
        reader->left--;
    }
    return false;
}

bool entry_reader_find_if(struct entry_reader *reader, bool (*wanted)(enum operation_type type),
                          struct operation *operation)
{
    while (reader->left > 0 &&
           header_decode(slice_from(reader->payload, reader->at), operation) == STATUS_OK) {
        if (wanted(operation->type)) {
            return entry_reader_next(reader, operation) == STATUS_OK;
        }
        reader->at += OPERATION_HEADER_SIZE + operation->body.size;
        reader->left--;
    }
    return false;
}

enum status operation_decode(struct slice bytes, struct operation *operation)
{
    enum status status = header_decode(bytes, operation);
    return status == STATUS_OK ? operation_body_decode(operation) : status;
}

static enum status header_decode(struct slice bytes, struct operation *operation)
{
    if (bytes.size < OPERATION_HEADER_SIZE) {
        return STATUS_MALFORMED;
    }
    size_t size = le32_get(bytes.data + OPERATION_AT_SIZE);
    uint8_t type = bytes.data[OPERATION_AT_TYPE];
    uint8_t version = bytes.data[OPERATION_AT_VERSION];
    if (size > bytes.size - OPERATION_HEADER_SIZE || type < OPERATION_MESSAGE ||
        type > OPERATION_LAST || version < VERSION_FIRST ||
        version > version_max((enum operation_type)type) ||
        le16_get(bytes.data + OPERATION_AT_ZERO) != 0) {
        return STATUS_MALFORMED;
    }
    operation->type = (enum operation_type)type;
    operation->version = version;
    operation->body = slice_of(bytes.data + OPERATION_HEADER_SIZE, size);
    operation->offset = 0;
    return STATUS_OK;
}
