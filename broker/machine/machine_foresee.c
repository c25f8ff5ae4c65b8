/* Reads the paged rows that an entry will need, so that its apply finds them resident. */
#include "broker/machine/delays/timer_index.h"
#include "broker/machine/history_table.h"
#include "broker/machine/lite_life.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/mirror_life.h"
#include "broker/machine/queues/late_copies.h"
#include "broker/machine/queues/window.h"

/* Does the reads of an operation's apply, on the state before its entry. It is repeated until none
 * misses, so it may give up at STATUS_BUSY. It must not stop at a check that an earlier operation
 * of the entry can change. */
typedef void foresee_cb(const struct machine *machine, const struct operation *operation);

/* A message that pins a segment may be waiting too. */
static void pinned_foresee(const struct machine *machine, const struct operation *operation)
{
    pin_foresee(machine, operation);
    delayed_foresee(machine, operation);
}

static void revoke_foresee(const struct machine *machine, const struct operation *operation)
{
    late_copies_foresee_ban(machine, &operation->revoke);
    if (operation->revoke.position != 0) {
        delayed_foresee(machine, operation);
    }
}

static foresee_cb *const foresees[UINT8_MAX + 1] = {
    [OPERATION_FIRE] = delayed_foresee,         [OPERATION_FIRE_DUE] = delayed_foresee,
    [OPERATION_RECALL] = delayed_foresee,       [OPERATION_REVOKE] = revoke_foresee,
    [OPERATION_RELOCATE] = delayed_foresee,     [OPERATION_POP] = popped_foresee,
    [OPERATION_POP_ORDERED] = popped_foresee,   [OPERATION_ACK] = popped_foresee,
    [OPERATION_INVISIBLE] = popped_foresee,     [OPERATION_RENEW] = popped_foresee,
    [OPERATION_RELEASE] = popped_foresee,       [OPERATION_DEAD_LETTER] = popped_foresee,
    [OPERATION_LITE_MESSAGE] = lite_foresee,    [OPERATION_LITE_POP] = lite_foresee,
    [OPERATION_LITE_SETTLE] = lite_foresee,     [OPERATION_LITE_SEEK] = lite_foresee,
    [OPERATION_LITE_SWEEP] = lite_foresee,      [OPERATION_RELOCATE_PINNED] = pinned_foresee,
    [OPERATION_IMPORT] = import_foresee,        [OPERATION_CARRY] = carry_foresee,
    [OPERATION_CUT] = segment_usage_foresee,    [OPERATION_PACK] = history_foresee,
    [OPERATION_RUN_SWEEP] = history_foresee,    [OPERATION_END] = contradiction_foresee,
    [OPERATION_CLAIM] = contradiction_foresee,  [OPERATION_LIST] = contradiction_foresee,
    [OPERATION_RESEND] = contradiction_foresee, [OPERATION_DISMISS] = contradiction_foresee,
};

static bool returns_pops(enum operation_type type)
{
    return type == OPERATION_MODE_PUT || type == OPERATION_GROUP_DELETE || type == OPERATION_ITEM;
}

/* An ITEM that may delete a consumer group is turned into that deletion. */
static void returns_foresee(const struct machine *machine, struct operation *operation,
                            uint32_t ended)
{
    if (operation->type == OPERATION_ITEM) {
        const struct operation_item item = operation->item;
        struct slice key = item.mode == ITEM_CARRY_OUT ? deletion_subject(item.key) : item.key;
        if (key.data[0] != ITEM_CONSUMER_GROUP) {
            return;
        }
        operation->type = OPERATION_GROUP_DELETE;
        operation->group_delete.name = slice_from(key, 1);
    }
    popped_foresee_return(machine, operation, ended);
}

static bool reads_paged_rows(enum operation_type type)
{
    return foresees[type] != NULL || returns_pops(type);
}

static void messages_foresee(const struct machine *machine, struct slice rest, bool topics_change)
{
    struct message message;
    size_t size;
    for (; rest.size > 0 && message_decode(rest, &message, &size) == STATUS_OK;
         rest = slice_from(rest, size)) {
        const struct topic *topic = topic_find(machine, message.topic);
        if (topics_change || (topic != NULL && topic->unique_window_s > 0)) {
            window_foresee(machine, topic, &message);
        }
        (void)late_copy_is_recalled(machine, &message);
        (void)late_copy_is_cancelled(machine, &message, 0);
    }
}

/* Every new message passes the windows and the recalls. */
static void arrivals_foresee(const struct machine *machine, struct entry_reader reader,
                             struct operation *operation)
{
    struct mirror_record record;
    bool topics_change = false;
    while (entry_reader_next(&reader, operation) == STATUS_OK) {
        enum operation_type type = operation->type;
        topics_change |= type == OPERATION_TOPIC_PUT || type == OPERATION_ITEM;
        if (type == OPERATION_MESSAGE) {
            messages_foresee(machine, operation->body, topics_change);
        } else if (type == OPERATION_DELAYED) {
            messages_foresee(machine, operation->delayed.message, topics_change);
        } else if (type == OPERATION_DEAD_LETTER) {
            messages_foresee(machine, operation->dead_letter.message, topics_change);
        } else if (operation_is_lite(type)) {
            messages_foresee(machine, operation->lite.message, topics_change);
        } else if (type == OPERATION_IMPORT) {
            messages_foresee(machine, operation->mirror.data, topics_change);
        }
        while (type == OPERATION_CARRY &&
               mirror_record_next(&operation->mirror.data, &record) == STATUS_OK) {
            messages_foresee(machine, record.message, topics_change);
        }
    }
}

enum status machine_foresee(struct machine *machine, struct slice payload,
                            struct paged_fetch **fetch)
{
    struct entry_reader reader;
    struct operation operation;
    if (machine->feature_level < FEATURE_LEVEL_3 ||
        entry_reader_init(&reader, payload) != STATUS_OK) {
        return STATUS_OK;
    }
    struct index_scope scope = {.rows = *fetch};
    struct index_scope *outer = machine_index_scope(machine, &scope);
    timer_index_foresee(machine);
    if (machine->expiring.count > 0) {
        arrivals_foresee(machine, reader, &operation);
    }
    uint32_t ended = 0; // No more deliveries than these have ended before an operation.
    while (entry_reader_find_if(&reader, reads_paged_rows, &operation)) {
        if (returns_pops(operation.type)) {
            returns_foresee(machine, &operation, ended);
        } else {
            foresees[operation.type](machine, &operation);
            ended += operation.type == OPERATION_ACK ? operation.ack.count : 1;
        }
    }
    machine_index_scope(machine, outer);
    ASSERT(scope.fetch == NULL);
    *fetch = scope.rows;
    return scope.status;
}
