/* Decodes the operations of transaction claims; see operation_decode.c. */
#include "broker/machine/operations/map_reader.h"
#include "broker/machine/operations/operation_decode.h"
#include "broker/machine/operations/operation_fields.h"
#include "common/base/name.h"

static void identity_read(struct map_reader *reader, uint8_t *identity)
{
    struct slice bytes = map_reader_text(reader, TRANSACTION_IDENTITY_SIZE);
    if (bytes.size == TRANSACTION_IDENTITY_SIZE) {
        memcpy(identity, bytes.data, bytes.size);
    } else {
        map_reader_fail(reader);
    }
}

enum status operation_claim_decode(struct slice body, struct operation_claim *claim)
{
    claim->variant = (struct variant){0};
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case CLAIM_IDENTITY:
            identity_read(&reader, claim->identity);
            break;
        case CLAIM_VARIANT: {
            struct slice bytes = map_reader_text(&reader, VARIANT_SIZE);
            claim->variant =
                bytes.size == VARIANT_SIZE ? variant_decode(bytes.data) : (struct variant){0};
            break;
        }
        case CLAIM_OUTRANKS:
            claim->outranks = map_reader_bool(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, claim->variant.rule == RULE_NONE ? CLAIM_FIELDS : CLAIM_VARIANT);
}

enum status operation_resolve_decode(struct slice body, struct operation_resolve *resolve)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case RESOLVE_POSITION:
            resolve->half_position = map_reader_u64(&reader);
            break;
        case RESOLVE_GRANTED:
            resolve->granted = map_reader_bool(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, RESOLVE_FIELDS);
}

enum status operation_peer_decode(struct slice body, struct operation_peer *peer)
{
    struct map_reader reader;
    struct name fitted;
    uint64_t kind = 0;
    uint32_t key;
    *peer = (struct operation_peer){0};
    map_reader_init(&reader, body);
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case PEER_NAME:
            peer->name = map_reader_text(&reader, NAME_MAX_SIZE);
            break;
        case PEER_KIND:
            kind = map_reader_u64(&reader);
            break;
        case PEER_CLOCK:
            peer->clock_ms = map_reader_u64(&reader);
            break;
        case PEER_COMPLETE:
            peer->complete = map_reader_bool(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    if (kind > PEER_RAFTMQ || peer->name.size == 0 || !name_set(&fitted, peer->name)) {
        return STATUS_MALFORMED;
    }
    peer->kind = (enum peer_kind)kind;
    return map_reader_end(&reader, PEER_FIELDS);
}
