#include "broker/mirror/pending/halves.h"
#include "common/remoting/properties.h"

#include <stdlib.h>

enum {
    MARKS_BEHIND = 1 << 28, /* Bits: 32 MB. */
    MARKS_AHEAD = 1 << 20,  /* The two topics' ends are not read at the same moment. */
    COPIES_MAX = 4096,
};

struct transaction {
    struct map_node node;
    struct waiting_id identity;
    enum { TRANSACTION_UNSEEN, TRANSACTION_CARRIED, TRANSACTION_DECIDED } state;
    uint64_t key;
    int64_t newest;
    struct buf copies; /* Their half offsets. */
};

static void drop(struct halves *halves, struct transaction *transaction)
{
    map_remove(&halves->open, &transaction->node);
    buf_close(&transaction->copies);
    free(transaction);
}

void halves_close(struct halves *halves)
{
    MAP_FOREACH(node, &halves->open)
    {
        drop(halves, CONTAINER_OF(node, struct transaction, node));
    }
    map_close(&halves->open);
    buf_close(&halves->marks);
    *halves = (struct halves){0};
}

/* NULL if the checker had passed all its copies before the survey, or if there is no room. */
static struct transaction *transaction_of(struct halves *halves, struct outlet *outlet,
                                          const struct message *half)
{
    struct waiting_id identity = waiting_id_of(*half, property_text(half, PROPERTY_REAL_TOPIC), 0);
    struct map_node *node = map_find(&halves->open, slice_of(&identity, sizeof identity));
    if (node != NULL) {
        return CONTAINER_OF(node, struct transaction, node);
    }
    if (half->queue_offset < halves->surveyed_from) {
        return NULL;
    }
    if (halves->open.count == WAITING_MAX) {
        outlet->overflow = "half messages";
        return NULL;
    }
    struct transaction *transaction = mem_zalloc(sizeof *transaction);
    transaction->identity = identity;
    map_put(&halves->open, &transaction->node, slice_of(&transaction->identity, sizeof identity));
    return transaction;
}

void halves_survey(struct halves *halves, struct outlet *outlet, const struct message *half)
{
    if (property_text(half, PROPERTY_CHECK_TIMES).size > 0 ||
        property_text(half, "TRAN_PREPARED_QUEUE_OFFSET").size > 0) {
        halves->has_copies = true;
        transaction_of(halves, outlet, half);
    }
}

void halves_mark(struct halves *halves, const struct message *op)
{
    if (halves->marks.size == 0) {
        halves->marks_from = halves->end > MARKS_BEHIND ? halves->end - MARKS_BEHIND : 0;
    }
    struct slice rest = op->body;
    while (rest.size > 0 && slice_equals_text(property_text(op, PROPERTY_TAGS), "d")) {
        int64_t offset;
        if (!decimal_parse(text_split(&rest, ','), &offset) || offset < halves->marks_from ||
            offset > halves->end + MARKS_AHEAD || offset - halves->marks_from >= 2 * MARKS_BEHIND) {
            continue;
        }
        size_t bit = (size_t)(offset - halves->marks_from);
        if (bit / 8 >= halves->marks.size) {
            size_t more = bit / 8 + 1 - halves->marks.size;
            memset(buf_extend(&halves->marks, more), 0, more);
        }
        halves->marks.data[bit / 8] |= (uint8_t)(1U << (bit % 8));
    }
}

static bool is_marked(const struct halves *halves, int64_t offset)
{
    uint64_t bit = (uint64_t)(offset - halves->marks_from);
    return offset >= halves->marks_from && bit / 8 < halves->marks.size &&
           (halves->marks.data[bit / 8] >> (bit % 8) & 1) != 0;
}

/* False if its topic is gone. */
static bool carry(struct outlet *outlet, const struct message *half, uint8_t flags)
{
    const struct copy_queue *queue = destination_of(outlet, half);
    int64_t checks;
    if (queue == NULL || property_text(half, PROPERTY_PRODUCER_GROUP).size == 0) {
        return false;
    }
    bool checked = property_number(half, PROPERTY_CHECK_TIMES, &checks) && checks <= INT32_MAX;
    const struct mirror_record record = {
        .kind = MIRROR_HALF,
        .flags = flags,
        .count = checked ? (uint32_t)checks : 0,
        .key = (uint64_t)half->physical_offset,
        .offset = half->queue_offset,
        .time_ms = (uint64_t)half->store_time_ms,
    };
    outlet_carry(outlet, record, *half, queue->reader.topic, queue->reader.queue_id);
    return true;
}

void halves_visit(struct halves *halves, struct outlet *outlet, const struct message *half)
{
    struct transaction *transaction = transaction_of(halves, outlet, half);
    if (transaction == NULL) {
        return;
    }
    transaction->newest = half->queue_offset;
    if (transaction->copies.size < COPIES_MAX * sizeof(uint64_t)) {
        buf_put_le64(&transaction->copies, (uint64_t)half->queue_offset);
    }
    if (transaction->state == TRANSACTION_UNSEEN) {
        transaction->key = (uint64_t)half->physical_offset;
        transaction->state = !is_marked(halves, half->queue_offset) && carry(outlet, half, 0)
                                 ? TRANSACTION_CARRIED
                                 : TRANSACTION_DECIDED;
    }
}

void halves_sweep(struct halves *halves, struct outlet *outlet)
{
    MAP_FOREACH(node, &halves->open)
    {
        struct transaction *transaction = CONTAINER_OF(node, struct transaction, node);
        bool passed = transaction->newest < halves->checked;
        bool over = passed;
        for (size_t at = 0; !over && at < transaction->copies.size; at += sizeof(uint64_t)) {
            over = is_marked(halves, (int64_t)le64_get(transaction->copies.data + at));
        }
        if (over && transaction->state == TRANSACTION_CARRIED) {
            carrier_withdraw(&outlet->carrier, transaction->key);
            transaction->state = TRANSACTION_DECIDED;
        }
        if (passed) {
            drop(halves, transaction);
        }
    }
}

void halves_visit_expired(struct outlet *outlet, const struct message *half)
{
    carry(outlet, half, MIRROR_EXPIRED);
}
