/* Reads the paged rows that an entry will need, so that its apply finds them resident. */
#include "broker/machine/delays/timer_index.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/expiring.h"
#include "broker/machine/queues/key_window.h"
#include "broker/machine/queues/late_copies.h"
#include "broker/machine/queues/window.h"

void foresee_nothing(const struct machine *machine, const struct operation *operation)
{
    (void)machine;
    (void)operation;
}

/* Requests the rows for RELOCATE_PINNED. A message that pins a segment may also be a waiting
 * delayed message, so both kinds of row are read. */
void pinned_foresee(const struct machine *machine, const struct operation *operation)
{
    pin_foresee(machine, operation);
    delayed_foresee(machine, operation);
}

void revoke_foresee(const struct machine *machine, const struct operation *operation)
{
    late_copies_foresee_ban(machine, &operation->revoke);
    if (operation->revoke.position != 0) {
        delayed_foresee(machine, operation);
    }
}

#define FORESEE(name, number, member, purpose, rules, apply, foresee, ...) [number] = (foresee),
static foresee_cb *const foresees[] = {OPERATION_TABLE(FORESEE, FORESEE)};

/* Requests the rows for an operation that may end all deliveries of a consumer group. An ITEM that
 * may delete a consumer group is treated as a GROUP_DELETE. */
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
    return foresees[type] != foresee_nothing || operation_has(type, TRAIT_RETURNS_POPS);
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
        key_window_foresee(machine, topic, &message);
        (void)late_copy_is_recalled(machine, &message);
        (void)late_copy_is_cancelled(machine, &message, 0);
    }
}

/* Requests the rows that apply reads for each new message, to check it against the deduplication
 * windows and the recalled timers. */
static void arrivals_foresee(const struct machine *machine, struct entry_reader reader,
                             struct operation *operation)
{
    struct mirror_record record;
    bool topics_change = false;
    while (entry_reader_next(&reader, operation) == STATUS_OK) {
        enum operation_type type = operation->type;
        topics_change |= operation_has(type, TRAIT_SETS_TOPICS);
        if (operation_has(type, TRAIT_ARRIVES)) {
            messages_foresee(machine, operation_rest(operation), topics_change);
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
    if (!machine_has(machine, CAPABILITY_PAGED_ROWS) ||
        entry_reader_init(&reader, payload) != STATUS_OK) {
        return STATUS_OK;
    }
    struct index_scope scope = {.rows = *fetch};
    struct index_scope *outer = machine_index_scope(machine, &scope);
    timer_index_foresee(machine);
    // The table of remedies lasts for a year, and must not slow down ordinary messages.
    if (machine->expiring.count > (expiring_until_ms(machine, TABLE_REMEDIES) > 0)) {
        arrivals_foresee(machine, reader, &operation);
    }
    uint32_t ended = 0; // An upper bound on the deliveries that the entry's earlier operations end.
    while (entry_reader_find_if(&reader, reads_paged_rows, &operation)) {
        if (operation_has(operation.type, TRAIT_RETURNS_POPS)) {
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
