/* The body of the operations of operation_lite.h. */
#include "broker/machine/operations/operation_decode.h"
#include "common/base/name.h"
#include "common/remoting/lite_names.h"

enum {
    AT_NUMBER = 1,
    AT_OFFSET = 5,
    AT_DURATION = 13,
    AT_TOKEN = 21,
    AT_VERSION = 29,
    AT_TEXTS = 37
};

void entry_put_lite_prefix(struct buf *entry, const struct operation_lite *lite)
{
    buf_put_u8(entry, lite->action);
    buf_put_le32(entry, lite->number);
    buf_put_le64(entry, (uint64_t)lite->offset);
    buf_put_le64(entry, lite->duration_ms);
    buf_put_le64(entry, lite->token);
    buf_put_le64(entry, lite->version);
    const struct slice texts[] = {lite->topic, lite->names, lite->group, lite->client};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        buf_put_le32(entry, (uint32_t)texts[i].size);
        buf_put_slice(entry, texts[i]);
    }
}

void entry_put_lite(struct buf *entry, enum operation_type type, const struct operation_lite *lite)
{
    ASSERT(operation_is_lite(type) && operation_lite_valid(type, lite));
    size_t begin = entry_operation_begin(entry, type);
    entry_put_lite_prefix(entry, lite);
    buf_put_slice(entry, lite->message);
    entry_operation_end(entry, begin);
}

static bool take_text(struct slice *rest, struct slice *text)
{
    if (rest->size < 4 || le32_get(rest->data) > rest->size - 4) {
        return false;
    }
    *text = slice_of(rest->data + 4, le32_get(rest->data));
    *rest = slice_from(*rest, 4 + text->size);
    return true;
}

static bool text_fits(struct slice text, size_t size_max)
{
    return text.size == 0 || (text.size <= size_max && memchr(text.data, 0, text.size) == NULL);
}

/* So that every key of the store fits. */
static bool names_fit(enum operation_type type, const struct operation_lite *lite)
{
    size_t size_max = lite->topic.size == 0 ? NAME_MAX_SIZE : LITE_NAME_MAX;
    size_t count = 0;
    struct slice name;
    for (struct slice rest = lite->names; lite_list_next(&rest, &name); count++) {
        bool marked =
            type == OPERATION_LITE_SYNC && name.size > 0 && name.data[0] == LITE_HOME_MARK;
        if (name.size == marked || name.size - marked > size_max) {
            return false;
        }
    }
    if (type == OPERATION_LITE_MESSAGE) {
        return count >= 1 && count <= LMQS_PER_MESSAGE_MAX;
    }
    return type == OPERATION_LITE_SYNC || (count == 1 && name.size == lite->names.size);
}

bool operation_lite_valid(enum operation_type type, const struct operation_lite *lite)
{
    unsigned action_max = type == OPERATION_LITE_SYNC     ? LITE_SYNC_LEAVE
                          : type == OPERATION_LITE_SETTLE ? LITE_SETTLE_BURY
                                                          : 0;
    return text_fits(lite->topic, TOPIC_NAME_MAX) && text_fits(lite->names, SIZE_MAX) &&
           text_fits(lite->group, GROUP_NAME_MAX) && text_fits(lite->client, NAME_MAX_SIZE) &&
           names_fit(type, lite) && lite->action <= action_max && lite->offset >= 0 &&
           lite->duration_ms <= DELAY_MAX_MS;
}

enum status operation_lite_decode(struct operation *operation)
{
    struct operation_lite *lite = &operation->lite;
    struct slice body = operation->body;
    if (body.size < AT_TEXTS) {
        return STATUS_MALFORMED;
    }
    *lite = (struct operation_lite){
        .action = body.data[0],
        .number = le32_get(body.data + AT_NUMBER),
        .offset = (int64_t)le64_get(body.data + AT_OFFSET),
        .duration_ms = le64_get(body.data + AT_DURATION),
        .token = le64_get(body.data + AT_TOKEN),
        .version = le64_get(body.data + AT_VERSION),
        .message = slice_from(body, AT_TEXTS),
    };
    bool valid =
        take_text(&lite->message, &lite->topic) && take_text(&lite->message, &lite->names) &&
        take_text(&lite->message, &lite->group) && take_text(&lite->message, &lite->client) &&
        operation_lite_valid(operation->type, lite);
    return valid ? STATUS_OK : STATUS_MALFORMED;
}
