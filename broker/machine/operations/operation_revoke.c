/* The codec of REVOKE. */
#include "broker/machine/operation.h"

enum { AT_BY_KEY = 40, AT_PRINT = 41, AT_TOPIC = AT_PRINT + sizeof(struct fingerprint) + 1 };

void operation_revoke_encode(const struct operation_revoke *revoke, struct buf *body)
{
    ASSERT(revoke->topic.size > 0 && revoke->topic.size <= UINT8_MAX);
    ASSERT(revoke->key.size > 0 && revoke->key.size <= KEY_SIZE_MAX);
    buf_put_le64(body, revoke->position);
    buf_put_le64(body, revoke->due_ms);
    buf_put_le64(body, (uint64_t)revoke->born_ms);
    buf_put_le32(body, revoke->born_host.address);
    buf_put_le32(body, revoke->born_host.port);
    buf_put_le64(body, (uint64_t)revoke->lag_ms);
    buf_put_u8(body, revoke->by_key);
    buf_put(body, &revoke->print, sizeof revoke->print);
    buf_put_u8(body, (uint8_t)revoke->topic.size);
    buf_put_slice(body, revoke->topic);
    buf_put_slice(body, revoke->key);
}

enum status operation_revoke_decode(struct slice body, struct operation_revoke *revoke)
{
    size_t topic_size = body.size < AT_TOPIC ? 0 : body.data[AT_TOPIC - 1];
    size_t at_key = AT_TOPIC + topic_size;
    if (topic_size == 0 || body.size <= at_key || body.size - at_key > KEY_SIZE_MAX ||
        body.data[AT_BY_KEY] > 1 || le64_get(body.data + 8) > INT64_MAX) {
        return STATUS_MALFORMED;
    }
    *revoke = (struct operation_revoke){
        .position = le64_get(body.data),
        .due_ms = le64_get(body.data + 8),
        .born_ms = (int64_t)le64_get(body.data + 16),
        .born_host = {.address = le32_get(body.data + 24), .port = le32_get(body.data + 28)},
        .lag_ms = (int64_t)le64_get(body.data + 32),
        .by_key = body.data[AT_BY_KEY] != 0,
        .topic = slice_of(body.data + AT_TOPIC, topic_size),
        .key = slice_from(body, at_key),
    };
    memcpy(&revoke->print, body.data + AT_PRINT, sizeof revoke->print);
    return STATUS_OK;
}

void entry_put_revoke(struct buf *entry, const struct operation_revoke *revoke)
{
    size_t begin = entry_operation_begin(entry, OPERATION_REVOKE);
    operation_revoke_encode(revoke, entry);
    entry_operation_end(entry, begin);
}
