/* The entry: its header, and one operation after another. */
#include "broker/machine/operation.h"

#include "broker/machine/operations/layout.h"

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

void entry_operation_set_version(struct buf *entry, size_t begin, uint8_t version)
{
    uint8_t *header = entry->data + begin;
    ASSERT(version >= VERSION_FIRST &&
           version <= operation_row_of(header[OPERATION_AT_TYPE])->version_max);
    header[OPERATION_AT_VERSION] = version;
}

size_t entry_operation_begin(struct buf *entry, enum operation_type type)
{
    ASSERT(entry->size >= ENTRY_HEADER_SIZE);
    size_t begin = entry->size;
    uint8_t *header = buf_extend(entry, OPERATION_HEADER_SIZE);
    memset(header, 0, OPERATION_HEADER_SIZE);
    header[OPERATION_AT_TYPE] = (uint8_t)type;
    header[OPERATION_AT_VERSION] = operation_row_of(type)->version;
    return begin;
}

void entry_operation_end(struct buf *entry, size_t begin)
{
    size_t size = entry->size - begin - OPERATION_HEADER_SIZE;
    ASSERT(size <= ENTRY_SIZE_MAX);
    le32_put(entry->data + begin + OPERATION_AT_SIZE, (uint32_t)size);
    le32_put(entry->data + ENTRY_AT_COUNT, entry_count(entry) + 1);
}

bool operation_body_valid(enum operation_type type, const void *body)
{
    const struct layout *layout = operation_row_of(type)->layout;
    return layout_fits(layout, body) && layout->valid(type, body);
}

void operation_body_encode(enum operation_type type, const void *body, struct buf *out)
{
    ASSERT(operation_body_valid(type, body));
    layout_encode(operation_row_of(type)->layout, body, out);
}

enum status operation_body_decode(enum operation_type type, struct slice bytes, void *body)
{
    const struct layout *layout = operation_row_of(type)->layout;
    return layout_decode(layout, bytes, body) && layout->valid(type, body) ? STATUS_OK
                                                                           : STATUS_MALFORMED;
}

void entry_put(struct buf *entry, enum operation_type type, const void *body)
{
    size_t begin = entry_operation_begin(entry, type);
    operation_body_encode(type, body, entry);
    entry_operation_end(entry, begin);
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
    return status == STATUS_OK
               ? operation_body_decode(operation->type, operation->body, &operation->messages)
               : status;
}

static const void *member_at(const struct operation *operation, uint32_t at)
{
    return (const uint8_t *)operation + offsetof(struct operation, messages) + at;
}

struct operation_subject operation_subject(const struct operation *operation)
{
    const struct operation_row *row = operation_row_of(operation->type);
    struct operation_subject subject = {.kind = row->subject};
    if (row->subject == SUBJECT_TRANSACTION) {
        subject.half_position = *(const uint64_t *)member_at(operation, row->subject_at);
    } else if (row->subject != SUBJECT_NONE) {
        subject.name = *(const struct slice *)member_at(operation, row->subject_at);
    }
    return subject;
}

struct slice operation_rest(const struct operation *operation)
{
    const struct layout *layout = operation_row_of(operation->type)->layout;
    for (const struct field *field = layout->fields; field->kind != FIELD_END; field++) {
        if (layout->form == FORM_PACKED && field->kind == FIELD_TEXT && field->width == 0) {
            return *(const struct slice *)member_at(operation, field->at);
        }
    }
    return slice_of(NULL, 0);
}

uint64_t operation_shown_position(const struct operation *operation)
{
    const struct layout *layout = operation_row_of(operation->type)->layout;
    for (const struct field *field = layout->fields; field->kind != FIELD_END; field++) {
        if (field->shown &&
            operation_rest(operation).size == 0) { // Else it has the message itself.
            return *(const uint64_t *)member_at(operation, field->at);
        }
    }
    return 0;
}

static enum status header_decode(struct slice bytes, struct operation *operation)
{
    if (bytes.size < OPERATION_HEADER_SIZE) {
        return STATUS_MALFORMED;
    }
    size_t size = le32_get(bytes.data + OPERATION_AT_SIZE);
    uint8_t type = bytes.data[OPERATION_AT_TYPE];
    uint8_t version = bytes.data[OPERATION_AT_VERSION];
    const struct operation_row *row = operation_row_of(type);
    if (size > bytes.size - OPERATION_HEADER_SIZE || row == NULL || version < VERSION_FIRST ||
        version > row->version_max || le16_get(bytes.data + OPERATION_AT_ZERO) != 0) {
        return STATUS_MALFORMED;
    }
    operation->type = (enum operation_type)type;
    operation->version = version;
    operation->body = slice_of(bytes.data + OPERATION_HEADER_SIZE, size);
    operation->offset = 0;
    return STATUS_OK;
}
