/* The operations of popped messages out of an entry; see operation_decode.c. */
#include "broker/machine/operations/map_reader.h"
#include "broker/machine/operations/operation_decode.h"
#include "broker/machine/operations/operation_fields.h"

static uint64_t invisible_read(struct map_reader *reader)
{
    uint64_t invisible_ms = map_reader_u64(reader);
    if (invisible_ms > INVISIBLE_MAX_MS) {
        map_reader_fail(reader);
    }
    return invisible_ms;
}

static struct delivery delivery_read(struct map_reader *reader)
{
    struct delivery delivery;
    delivery.queue_id = map_reader_i32(reader);
    delivery.offset = map_reader_i64(reader);
    delivery.pop_ms = map_reader_u64(reader);
    return delivery;
}

enum status operation_pop_decode(struct slice body, bool ordered, struct operation_pop *pop)
{
    pop->attempt = POP_UNORDERED;
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case POP_GROUP:
            pop->group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case POP_TOPIC:
            pop->topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case POP_QUEUE:
            pop->queue_id = map_reader_i32(&reader);
            break;
        case POP_FROM:
            pop->from = map_reader_i64(&reader);
            break;
        case POP_NEXT:
            pop->next = map_reader_i64(&reader);
            break;
        case POP_INVISIBLE:
            pop->invisible_ms = invisible_read(&reader);
            break;
        case POP_ATTEMPT:
            pop->attempt = map_reader_u64(&reader);
            if (pop->attempt == POP_UNORDERED) {
                map_reader_fail(&reader);
            }
            break;
        case POP_OFFSETS:
            pop->count = map_reader_array(&reader, POP_OFFSETS_MAX);
            for (uint32_t i = 0; i < pop->count; i++) {
                pop->offsets[i] = map_reader_i64(&reader);
            }
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, ordered ? POP_ATTEMPT : POP_FIELDS);
}

static void deliveries_read(struct map_reader *reader, struct operation_ack *ack)
{
    uint32_t places = map_reader_array(reader, ACKS_MAX * DELIVERY_PLACES);
    if (places % DELIVERY_PLACES != 0) {
        map_reader_fail(reader);
    }
    ack->count = places / DELIVERY_PLACES;
    for (uint32_t i = 0; i < ack->count; i++) {
        ack->deliveries[i] = delivery_read(reader);
    }
}

enum status operation_ack_decode(struct slice body, struct operation_ack *ack)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case ACK_GROUP:
            ack->group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case ACK_TOPIC:
            ack->topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case ACK_DELIVERIES:
            deliveries_read(&reader, ack);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, ACK_FIELDS);
}

/* `origin` is NULL unless the map is RELEASE's. */
static enum status invisible_decode(struct slice body, struct operation_invisible *invisible,
                                    uint64_t *origin)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case INVISIBLE_GROUP:
            invisible->group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case INVISIBLE_TOPIC:
            invisible->topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case INVISIBLE_DELIVERY:
            if (map_reader_array(&reader, DELIVERY_PLACES) != DELIVERY_PLACES) {
                map_reader_fail(&reader);
            }
            invisible->delivery = delivery_read(&reader);
            break;
        case INVISIBLE_FOR:
            invisible->invisible_ms = invisible_read(&reader);
            break;
        case INVISIBLE_ORIGIN:
            if (origin == NULL) {
                map_reader_fail(&reader);
            } else {
                *origin = map_reader_u64(&reader);
            }
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, origin == NULL ? INVISIBLE_FIELDS : INVISIBLE_ORIGIN);
}

enum status operation_invisible_decode(struct slice body, struct operation_invisible *invisible)
{
    return invisible_decode(body, invisible, NULL);
}

enum status operation_release_decode(struct slice body, struct operation_release *release)
{
    *release = (struct operation_release){0};
    return invisible_decode(body, &release->invisible, &release->origin);
}

static enum request_mode mode_read(struct map_reader *reader)
{
    uint64_t mode = map_reader_u64(reader);
    if (mode != REQUEST_MODE_PULL && mode != REQUEST_MODE_POP) {
        map_reader_fail(reader);
    }
    return (enum request_mode)mode;
}

enum status operation_mode_put_decode(struct slice body, struct operation_mode_put *put)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case MODE_PUT_GROUP:
            put->group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case MODE_PUT_TOPIC:
            put->topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case MODE_PUT_MODE:
            put->mode = mode_read(&reader);
            break;
        case MODE_PUT_SHARE:
            put->share_count = map_reader_i32(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, MODE_PUT_FIELDS);
}

enum status operation_dead_letter_decode(struct slice body, struct operation_dead_letter *letter)
{
    struct operation_ack ack = {0};
    if (body.size < sizeof(uint32_t)) {
        return STATUS_MALFORMED;
    }
    size_t size = le32_get(body.data);
    body = slice_from(body, sizeof(uint32_t));
    if (size >= body.size || operation_ack_decode(slice_of(body.data, size), &ack) != STATUS_OK ||
        ack.count != 1) {
        return STATUS_MALFORMED;
    }
    *letter = (struct operation_dead_letter){
        .group = ack.group,
        .topic = ack.topic,
        .delivery = ack.deliveries[0],
        .message = slice_from(body, size),
    };
    return STATUS_OK;
}
