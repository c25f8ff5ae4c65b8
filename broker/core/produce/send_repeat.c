#include "broker/core/produce/send_repeat.h"

#include "broker/core/broker.h"
#include "broker/core/read/position_reader.h"
#include "broker/machine/identity.h"
#include "broker/machine/old_window.h"

#include <stdlib.h>

enum phase { PHASE_STARTING, PHASE_READING, PHASE_READ };

struct held_send {
    struct waiter waiter;
    struct buf operation;
    size_t messages_at;
    size_t compared; /* The messages before this offset are repeats. */
    enum phase phase;
    enum status status; /* STATUS_NOT_FOUND: a message is new. */
};

static size_t message_at(const struct buf *bytes, size_t at, struct message *message)
{
    size_t size = 0;
    enum status status = message_decode(slice_from(buf_slice(bytes), at), message, &size);
    ASSERT(status == STATUS_OK);
    return size;
}

static bool is_in_doubt(const struct broker *broker, const struct buf *bytes, size_t at,
                        struct operation_result *first)
{
    struct message message;
    (void)message_at(bytes, at, &message);
    return machine_old_window_doubts(broker->machine, &message, first);
}

static enum status propose(struct broker *broker, const struct held_send *held)
{
    struct buf *entry;
    enum status status = broker->stopping
                             ? STATUS_SHUTTING_DOWN
                             : proposer_begin(&broker->proposer, held->operation.size, &entry);
    if (status != STATUS_OK) {
        return status;
    }
    size_t begin = entry->size;
    buf_put_slice(entry, buf_slice(&held->operation));
    entry_operation_set_version(entry, begin, VERSION_SECOND);
    entry_operation_end(entry, begin);
    proposer_add(&broker->proposer, &held->waiter);
    return STATUS_PENDING;
}

static void finish(struct broker *broker, struct held_send *held)
{
    struct operation_result result = {.status = held->status};
    // The first message may have been recalled during the read.
    if (held->status == STATUS_NOT_FOUND ||
        (held->status == STATUS_OK &&
         !is_in_doubt(broker, &held->operation, held->messages_at, &result))) {
        result.status = propose(broker, held);
    }
    if (result.status != STATUS_PENDING) {
        held->waiter.done(broker, &held->waiter, NULL, &result);
    }
    broker->store_reads.held -= held->operation.size;
    buf_close(&held->operation);
    free(held);
}

static bool repeats(const struct broker *broker, const struct message *message, struct slice stored)
{
    struct message first;
    size_t size;
    if (message_decode(stored, &first, &size) != STATUS_OK) {
        return false;
    }
    const struct identity_rule *rule = machine_identity_rule(broker->machine);
    const struct fingerprint earlier = message_fingerprint(rule, &first);
    const struct fingerprint later = message_fingerprint(rule, message);
    return fingerprints_match(&earlier, &later);
}

static void compare(struct broker *broker, struct held_send *held);

static void on_read(struct broker *broker, void *context, enum status status, uint8_t *data,
                    size_t size)
{
    struct held_send *held = context;
    struct message message;
    held->compared += message_at(&held->operation, held->compared, &message);
    bool differs = status == STATUS_OK && !repeats(broker, &message, slice_of(data, size));
    held->status = differs ? STATUS_NOT_FOUND : status;
    if (held->phase == PHASE_READING) {
        compare(broker, held);
    } else {
        held->phase = PHASE_READ;
    }
}

/* A loop, because reads may end at once and a batch may be long. */
static void compare(struct broker *broker, struct held_send *held)
{
    while (held->status == STATUS_OK && held->compared < held->operation.size) {
        struct operation_result first;
        if (!is_in_doubt(broker, &held->operation, held->compared, &first)) {
            held->status = STATUS_NOT_FOUND;
            break;
        }
        held->phase = PHASE_STARTING;
        read_position(broker, first.message.position, on_read, held);
        if (held->phase == PHASE_STARTING) {
            held->phase = PHASE_READING;
            return;
        }
    }
    finish(broker, held);
}

void send_propose_unless_repeat(struct broker *broker, const struct open_send *send,
                                const struct waiter *waiter)
{
    struct operation_result first;
    if (!machine_old_window_lasts(broker->machine) || send->type == OPERATION_HALF ||
        send->type == OPERATION_HALF_DELAYED ||
        !is_in_doubt(broker, send->entry, send->messages_at, &first)) {
        entry_operation_end(send->entry, send->begin);
        proposer_add(&broker->proposer, waiter);
        return;
    }
    struct held_send *held = mem_zalloc(sizeof *held);
    held->waiter = *waiter;
    held->compared = held->messages_at = send->messages_at - send->begin;
    buf_put_slice(&held->operation, slice_from(buf_slice(send->entry), send->begin));
    send->entry->size = send->begin;
    if (send->type == OPERATION_DELAYED && !broker_leads(broker)) {
        held->status = STATUS_NOT_LEADER; // A follower may not know of a recall yet.
    } else if (broker->store_reads.held > STORE_READS_HELD_MAX) {
        held->status = STATUS_OVERLOADED;
    }
    broker->store_reads.held += held->operation.size;
    compare(broker, held);
}
