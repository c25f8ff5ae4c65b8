/* Transactions: half messages and their one outcome. transaction_life.h has the phases and moves.
 *
 * The first decision in the log stands. Outcomes are remembered for a while, so that the same
 * decision again is answered alike and a contrary one refused (contradictions.h). From feature
 * level 4 on, a check-back's rollback decides only when a later check confirms it. */
#include "broker/machine/consumers/settlements.h"
#include "broker/machine/transactions/denials.h"
#include "broker/machine/transactions/foreign_halves.h"
#include "broker/machine/transactions/transaction_life.h"

#include "common/remoting/message.h"
#include "common/remoting/properties.h"

#include <stdlib.h>

enum { EXPIRED_TOPIC_PERM = 6 };

static struct transaction *find(const struct machine *machine, uint64_t position);
static void answer_half(const struct transaction *transaction, bool duplicate,
                        struct operation_result *result);
static void decide(struct machine *machine, struct transaction *transaction, enum decision decision,
                   uint64_t position, struct operation_result *result);
static void expire(struct machine *machine, struct transaction *transaction, bool age,
                   uint64_t position);
static void count_end(struct machine *machine, const struct operation_result *result);

/* Of one that is pending. */
static void reschedule(struct machine *machine, struct transaction *transaction, uint64_t due_ms)
{
    // An expired or claiming transaction is in another heap.
    ASSERT(transaction->state == TRANSACTION_PENDING && transaction->claim != CLAIM_OPEN);
    struct heap *due = &transaction->schedule->due;
    heap_remove(due, &transaction->due);
    heap_put(due, &transaction->due, due_ms, transaction->position);
    transaction_mark_dirty(machine, transaction);
}

/* In the log's time: a time that somebody's clock made up may lie far ahead of it. */
static uint64_t check_due_ms(const struct machine *machine, uint64_t wait_ms)
{
    return machine->meta.clock_ms + (wait_ms < CHECK_WAIT_MAX_MS ? wait_ms : CHECK_WAIT_MAX_MS);
}

static bool is_open(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_PENDING || transaction->state == TRANSACTION_EXPIRED;
}

/* Of one that is open: as if it had just been stored. */
static void check_anew(struct machine *machine, struct transaction *transaction, uint64_t due_ms)
{
    transaction_move(machine, transaction,
                     transaction->claim == CLAIM_OPEN ? MOVE_CLAIM : MOVE_RECHECK, due_ms);
    if (machine->feature_level == FEATURE_LEVEL_5) {
        uint32_t units = transaction->notes.reset_attempts +
                         (transaction->attempts + RESET_ATTEMPTS_UNIT - 1) / RESET_ATTEMPTS_UNIT;
        transaction->notes.reset_attempts =
            (uint8_t)(units < RESET_ATTEMPTS_UNKNOWN ? units : RESET_ATTEMPTS_UNKNOWN);
    }
    ASSERT(transaction->state == TRANSACTION_PENDING); // So it is not in denied_count.
    transaction->attempts = 0;
    transaction->notes.provisional_ms = 0;
    transaction->notes.denied_late = false;
    transaction->expired_by_age = false;
    transaction->rechecked_ms = machine->meta.clock_ms; // Its age begins anew, too.
}

/* Its local transaction begins only now: the next check waits, and the answers to those before say
 * nothing about it. */
static void begin_again(struct machine *machine, const struct operation *again,
                        struct transaction *transaction)
{
    if (again->version >= VERSION_SECOND && is_open(transaction) &&
        transaction->claim == CLAIM_NONE) {
        transaction->resent = true;
        check_anew(machine, transaction, check_due_ms(machine, again->half.first_check_ms));
    }
}

/* Pending, sent again, and not asked about since. */
static bool is_begun_again(const struct machine *machine, const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_PENDING && transaction->resent &&
           machine->meta.clock_ms < transaction->due.due;
}

static bool answers_too_early(const struct transaction *transaction,
                              const struct operation_end *end)
{
    return transaction->resent && transaction->state == TRANSACTION_PENDING && end->from_check &&
           end->decision == DECISION_ROLLBACK;
}

/* A checker that finds no row cannot tell a failed local transaction from a running one. So its
 * rollback only puts off the next check. False if this END is to decide. */
static bool take_provisional(struct machine *machine, struct transaction *transaction,
                             const struct operation_end *end)
{
    if (!end->from_check || end->decision != DECISION_ROLLBACK || !is_open(transaction) ||
        transaction->claim != CLAIM_NONE) {
        return false;
    }
    if (transaction->notes.provisional_ms == 0 && end->grace_ms > 0) {
        uint64_t until_ms = check_due_ms(machine, end->grace_ms);
        uint64_t begun_ms = transaction_waiting_since_ms(transaction);
        (transaction->state == TRANSACTION_EXPIRED ? check_anew : reschedule)(machine, transaction,
                                                                              until_ms);
        ASSERT(transaction_may_move(transaction_phase(transaction), MOVE_DENY));
        transaction->notes.provisional_ms = until_ms;
        transaction->notes.denied_late = machine->meta.clock_ms >= begun_ms + end->grace_ms;
    }
    return machine->meta.clock_ms < transaction->notes.provisional_ms;
}

/* A client that got no answer sends its half again, and is to be told of the one that is there. But
 * if the producer was asked in between, it may have said "rollback", not knowing of a transaction.
 */
static bool is_resent(const struct operation *operation, const struct transaction *first)
{
    return operation->version < VERSION_SECOND || first->state != TRANSACTION_ROLLED_BACK ||
           first->claim == CLAIM_LOST;
}

/* Its message went with its topic, or it gave way to one that may have. So it cannot stand for one
 * that is sent to the next topic of that name. Claims still find a commit in the history. */
static bool is_of_deleted_topic(const struct machine *machine, const struct transaction *first)
{
    return machine->feature_level >= FEATURE_LEVEL_4 && !is_open(first) &&
           (first->topic == NULL || first->notes.yielded);
}

/* Whoever gave up on a half may use its message object for another one, with the same id: what
 * stays the same when a client sends again by itself. Tracing changes other properties each time.
 */
uint64_t half_content(const struct message *message, const struct message_terms *terms)
{
    const uint64_t odd = 0x9E3779B97F4A7C15;
    uint64_t content = (uint64_t)message->body_crc << 32 | (uint32_t)terms->tags_hash;
    for (uint32_t i = 0; i < terms->key_count; i++) { // They are of the topic, too.
        content = (content ^ terms->keys[i]) * odd;
        content ^= content >> 32;
    }
    return content;
}

/* False if it has no id, and thus is never recognised. */
static bool identify(const struct operation *operation, const struct message *message,
                     const struct message_terms *terms, uint8_t identity[16])
{
    bool found = terms->transaction_id.size > 0;
    if (found) {
        uint64_t content = operation->version >= VERSION_SECOND ? half_content(message, terms) : 0;
        half_identity(terms->producer_group, terms->transaction_id, content, identity);
    }
    return found;
}

void half_expect(const struct operation *operation)
{
    enum { LINE = 64, HEAD = 1024, TAIL = 384 }; // The digest reads the body; properties follow it.
    if (operation->type != OPERATION_HALF) {
        return;
    }
    struct slice bytes = operation->half.message;
    for (size_t back = 1; back <= TAIL && back <= bytes.size; back += LINE) {
        __builtin_prefetch(bytes.data + bytes.size - back);
    }
    for (size_t at = 0; at < HEAD && at < bytes.size; at += LINE) {
        __builtin_prefetch(bytes.data + at);
    }
}

void apply_half(struct machine *machine, const struct operation *operation,
                struct operation_result *result)
{
    struct slice bytes = operation->half.message;
    uint64_t position = position_within(machine, operation, bytes.data);
    transaction_index_expect_position(&machine->transactions, position);
    struct message message;
    size_t size;
    if (message_decode(bytes, &message, &size) != STATUS_OK || size != bytes.size) {
        result->status = STATUS_MESSAGE_ILLEGAL;
        return;
    }
    // The topic's hash is part of the keys; without the topic the half is refused anyway.
    const struct topic *topic = topic_find(machine, message.topic);
    struct message_terms terms;
    message_terms_read(message.properties, topic == NULL ? 0 : topic_hash_of(topic), &terms);
    uint8_t identity[16];
    bool has_identity = identify(operation, &message, &terms, identity);
    if (has_identity) { // The digest takes about as long as this cache miss.
        transaction_index_expect_identity(&machine->identities, identity);
    }
    const struct variant variant = half_variant(machine, &message);
    struct transaction *first = has_identity ? twin_find(machine, identity, &variant) : NULL;
    bool replayed = first != NULL && is_of_deleted_topic(machine, first);
    if (first != NULL && !replayed && is_resent(operation, first)) {
        machine->meta.counters.half_duplicates++;
        begin_again(machine, operation, first);
        answer_half(first, true, result);
        return;
    }
    struct queue *queue;
    result->status = half_check(machine, &message, &terms, &queue);
    if (result->status == STATUS_OK && operation->half.delay.ms != 0 &&
        !delayed_has_room(machine)) {
        result->status = STATUS_OVERLOADED;
    }
    if (result->status != STATUS_OK) {
        return;
    }
    if (replayed) {
        twin_supersede(machine, first);
    }
    struct transaction *transaction =
        half_write(machine, position, bytes, operation->half.delay, &terms, queue);
    if (has_identity) {
        half_name(machine, transaction, &message, identity, &variant);
    }
    transaction_link(machine, transaction);
    transaction_mark_dirty(machine, transaction);
    transaction_schedule(machine, transaction,
                         check_due_ms(machine, operation->half.first_check_ms));
    answer_half(transaction, false, result);
}

enum status half_check(struct machine *machine, const struct message *message,
                       const struct message_terms *terms, struct queue **queue)
{
    struct name group;
    if (terms->producer_group.size == 0 || !name_set(&group, terms->producer_group)) {
        return STATUS_MESSAGE_ILLEGAL; // Nobody could ever be asked about it.
    }
    enum status status = message_queue_find(machine, message->topic, message->queue_id, queue);
    if (status != STATUS_OK) {
        return status;
    }
    const struct machine_counters *counters = &machine->meta.counters;
    return counters->pending + counters->expired >= TRANSACTIONS_OPEN_MAX ? STATUS_OVERLOADED
                                                                          : STATUS_OK;
}

struct transaction *half_write(struct machine *machine, uint64_t position, struct slice bytes,
                               struct delay delay, const struct message_terms *terms,
                               struct queue *queue)
{
    struct transaction *transaction = transaction_new(machine);
    transaction->position = position;
    transaction->half_offset = machine->meta.half_offset_next++;
    transaction->size = (uint32_t)bytes.size;
    transaction->crc = stored_message_crc(bytes);
    transaction->queue_id = queue->id;
    transaction_set_topic(transaction, queue->topic);
    transaction->topic_hash = topic_hash_of(queue->topic);
    transaction->group = producer_group_get(machine, terms->producer_group);
    transaction->state = TRANSACTION_PENDING;
    transaction->delay = delay;
    transaction->stored_ms = machine->meta.clock_ms;
    transaction->tags_hash = terms->tags_hash;
    transaction->key_count = (uint8_t)terms->key_count;
    transaction->keys = transaction->keys_inline;
    size_t inline_max = sizeof transaction->keys_inline / sizeof transaction->keys_inline[0];
    if (terms->key_count > inline_max) {
        transaction->keys = mem_alloc(terms->key_count * sizeof *transaction->keys);
    }
    memcpy(transaction->keys, terms->keys, terms->key_count * sizeof *transaction->keys);
    machine->meta.counters.halves++;
    return transaction;
}

static void answer_half(const struct transaction *transaction, bool duplicate,
                        struct operation_result *result)
{
    result->status = STATUS_OK;
    result->message.queue_offset = transaction->half_offset;
    result->message.position = transaction->position;
    result->message.count = 1;
    result->message.queue_id = transaction->queue_id;
    result->message.duplicate = duplicate;
}

static void take_decision(struct machine *machine, struct transaction *transaction,
                          const struct operation *operation, struct operation_result *result)
{
    const struct operation_end *end = &operation->end;
    // No local transaction is expected to run so long: the row that a checker finds now is more
    // likely that of a second attempt, which has its own message. So only the sender overrides that
    // rollback.
    if (end->from_check && end->decision == DECISION_COMMIT && transaction->notes.denied_late &&
        is_open(transaction) && transaction->claim == CLAIM_NONE) {
        decide(machine, transaction, DECISION_ROLLBACK, 0, &(struct operation_result){});
    }
    if (!claim_take_end(machine, transaction, end, result)) {
        decide(machine, transaction, end->decision, machine->entry_position + operation->offset,
               result);
    }
    if (result->status == STATUS_TRANSACTION_DECIDED) {
        contradiction_note(machine, transaction, end);
    } else if (result->transaction.changed && machine->feature_level >= FEATURE_LEVEL_4) {
        transaction->notes.confirmed = !end->from_check;
        // A failover can lose the CHECKED, and a denial is recognized by its time (denials.h).
        if (machine->feature_level >= FEATURE_LEVEL_6 && end->from_check &&
            end->decision == DECISION_ROLLBACK && transaction->last_check_ms == 0) {
            transaction->last_check_ms = machine->meta.clock_ms;
        }
    } else if (result->status == STATUS_OK) {
        denial_note_end(machine, transaction, end);
    }
}

void apply_end(struct machine *machine, const struct operation *operation,
               struct operation_result *result)
{
    const struct operation_end *end = &operation->end;
    struct transaction *transaction = find(machine, end->half_position);
    if (transaction == NULL) {
        end_forgotten(machine, end, result);
    } else if (!slice_equals(name_slice(&transaction->group->name), end->producer_group)) {
        result->status = STATUS_TRANSACTION_GROUP_WRONG;
    } else if (transaction->half_offset != end->half_offset) {
        result->status = STATUS_TRANSACTION_OFFSET_WRONG;
    } else if (answers_too_early(transaction, end) || take_provisional(machine, transaction, end)) {
        result->status = STATUS_OK;
        result->transaction.state = transaction->state;
        result->transaction.queue_offset = transaction->visible_offset;
    } else {
        take_decision(machine, transaction, operation, result);
    }
    count_end(machine, result);
}

static void count_end(struct machine *machine, const struct operation_result *result)
{
    if (result->status != STATUS_OK) {
        machine->meta.counters.end_refused++;
    } else if (!result->transaction.changed) {
        machine->meta.counters.end_repeated++;
    }
}

/* COMMIT or ROLLBACK, from whoever may say so. */
static void decide(struct machine *machine, struct transaction *transaction, enum decision decision,
                   uint64_t position, struct operation_result *result)
{
    enum transaction_state wanted =
        decision == DECISION_COMMIT ? TRANSACTION_COMMITTED : TRANSACTION_ROLLED_BACK;
    bool claiming = transaction->claim == CLAIM_OPEN && transaction->state == TRANSACTION_PENDING;
    if (transaction->claim == CLAIM_LOST || (claiming && wanted == TRANSACTION_ROLLED_BACK)) {
        // The transaction is committed, whichever group delivers it.
        result->status = wanted == TRANSACTION_COMMITTED ? STATUS_OK : STATUS_TRANSACTION_DECIDED;
    } else if (transaction->state == TRANSACTION_COMMITTED ||
               transaction->state == TRANSACTION_ROLLED_BACK) {
        result->status = transaction->state == wanted ? STATUS_OK : STATUS_TRANSACTION_DECIDED;
    } else if (wanted == TRANSACTION_COMMITTED) {
        result->status = transaction_commit(machine, transaction, position);
        result->transaction.changed = result->status == STATUS_OK;
    } else {
        transaction_move(machine, transaction, MOVE_ROLL_BACK, 0);
        machine->meta.counters.rollbacks++;
        result->status = STATUS_OK;
        result->transaction.changed = true;
    }
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
}

static struct hidden_message hidden_of(const struct transaction *transaction)
{
    return (struct hidden_message){
        .position = transaction->position,
        .size = transaction->size,
        .crc = transaction->crc,
        .tags_hash = transaction->tags_hash,
        .keys = transaction->keys,
        .key_count = transaction->key_count,
    };
}

/* A commit overrules a checker's "rollback", so the transaction is unfinished work again. */
static void forget_denial(struct machine *machine, struct transaction *transaction)
{
    if (machine_has(machine, CAPABILITY_SPARING) && transaction_is_denied(transaction)) {
        transaction->group->denied_count -= transaction->state == TRANSACTION_EXPIRED;
        transaction->notes.provisional_ms = 0;
        transaction->notes.denied_late = false;
        transaction_mark_dirty(machine, transaction);
    }
}

/* Make the half visible in its queue, or begin its delay. Its body stays where it is. */
enum status transaction_commit(struct machine *machine, struct transaction *transaction,
                               uint64_t position)
{
    struct topic *topic = transaction->topic;
    if (topic == NULL) {
        // Nowhere to go, and not to be lost either: a person has to look at it.
        forget_denial(machine, transaction);
        if (transaction->state == TRANSACTION_PENDING) {
            expire(machine, transaction, false, position);
        }
        return STATUS_TOPIC_UNKNOWN;
    }
    ASSERT(transaction->state == TRANSACTION_PENDING || transaction->state == TRANSACTION_EXPIRED);
    commit_history_expect(machine, transaction->identity);
    const struct hidden_message message = hidden_of(transaction);
    uint64_t due_ms = delay_end_ms(machine, &transaction->delay);
    if (due_ms > machine->meta.clock_ms) {
        delayed_add(machine, topic, transaction->queue_id, &message, due_ms);
        machine->meta.counters.delayed_commits += machine->feature_level >= FEATURE_LEVEL_5;
    } else {
        struct queue *queue = &topic->queues[transaction->queue_id];
        transaction->visible_offset = message_show(machine, queue, &message, position);
    }
    transaction_move(machine, transaction, MOVE_COMMIT, 0);
    machine->meta.counters.commits++;
    claim_note_commit(machine, transaction, position);
    return STATUS_OK;
}

void apply_checked(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    const struct operation_checked *checked = &operation->checked;
    uint64_t due_ms = check_due_ms(machine, checked->next_check_ms);
    for (uint32_t i = 0; i < checked->count; i++) {
        struct transaction *transaction = find(machine, checked->half_positions[i]);
        if (transaction == NULL || transaction->state != TRANSACTION_PENDING ||
            transaction->claim == CLAIM_OPEN) {
            continue; // Decided while the check was on its way.
        }
        // A question from before it was sent again is logged before the next one is due, which
        // keeps its time.
        transaction->resent = is_begun_again(machine, transaction);
        bool keeps_time = (transaction->resent && transaction->due.due > due_ms) ||
                          machine->meta.clock_ms < transaction->notes.provisional_ms;
        reschedule(machine, transaction, keeps_time ? transaction->due.due : due_ms);
        transaction->attempts++;
        transaction->last_check_ms = machine->meta.clock_ms;
        machine->meta.counters.checks++;
    }
    result->status = STATUS_OK;
}

/* Its checks began anew and none is logged since, so they cannot be exhausted: the EXPIRE is from
 * before, forwarded by a former leader. */
static bool is_checked_anew(const struct machine *machine, const struct transaction *transaction)
{
    return machine->feature_level >= FEATURE_LEVEL_3 && transaction->state == TRANSACTION_PENDING &&
           transaction_is_rechecked(transaction) && transaction->attempts == 0;
}

/* A halt ends only a pending claim, and an ordinary EXPIRE only what has none. */
static bool is_outdated(const struct machine *machine, const struct operation_expire *operation,
                        const struct transaction *transaction)
{
    if (operation->halt == HALT_NONE) {
        return is_begun_again(machine, transaction) || transaction->claim == CLAIM_OPEN ||
               (!operation->age && (is_checked_anew(machine, transaction) ||
                                    transaction_awaits_confirmation(transaction)));
    }
    return transaction->claim != CLAIM_OPEN ||
           (operation->halt == HALT_TOPIC_DELETED && transaction->topic != NULL);
}

void apply_expire(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    struct transaction *transaction = find(machine, operation->expire.half_position);
    if (transaction == NULL) {
        result->status = STATUS_TRANSACTION_UNKNOWN;
        return;
    }
    if (is_outdated(machine, &operation->expire, transaction)) {
        result->status = STATUS_OK; // The leader had not seen that when it gave it up.
    } else if (transaction->state == TRANSACTION_PENDING) {
        expire(machine, transaction, operation->expire.age,
               machine->entry_position + operation->offset);
        result->status = STATUS_OK;
        result->transaction.changed = true;
    } else {
        result->status =
            transaction->state == TRANSACTION_EXPIRED ? STATUS_OK : STATUS_TRANSACTION_DECIDED;
    }
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
}

static struct topic *expired_topic_get(struct machine *machine)
{
    struct topic *topic = topic_find(machine, slice_text(TOPIC_CHECK_EXPIRED));
    if (topic == NULL) {
        topic = topic_create(machine, &(struct topic_spec){
                                          .name = slice_text(TOPIC_CHECK_EXPIRED),
                                          .read_queue_count = 1,
                                          .write_queue_count = 1,
                                          .perm = EXPIRED_TOPIC_PERM,
                                      });
        STATE_RAISE(topic_grown, machine, topic);
    }
    topic_queues_grow(machine, topic, 1);
    return topic;
}

/* Give it up for now, and show it to whoever looks after such messages. */
static void expire(struct machine *machine, struct transaction *transaction, bool age,
                   uint64_t position)
{
    struct topic *topic = expired_topic_get(machine);
    struct hidden_message message = hidden_of(transaction);
    message.key_count = 0; // The hashes include its own topic; see read/key_searches.h.
    message_show(machine, &topic->queues[0], &message, position);
    transaction->expired_by_age = age;
    transaction_move(machine, transaction,
                     transaction->claim == CLAIM_OPEN ? MOVE_HALT : MOVE_EXPIRE, 0);
    machine->meta.counters.expirations++;
}

enum status transaction_verdict(const struct transaction *transaction, enum decision decision)
{
    bool open = transaction_is_open(transaction);
    bool commits = transaction->state == TRANSACTION_COMMITTED ||
                   transaction->claim == CLAIM_LOST ||
                   (transaction->claim == CLAIM_OPEN && transaction->state == TRANSACTION_PENDING);
    if (decision != DECISION_COMMIT) {
        bool late = decision == DECISION_RECHECK ? !open : commits;
        return late ? STATUS_TRANSACTION_DECIDED : STATUS_OK;
    }
    return !open                        ? (commits ? STATUS_OK : STATUS_TRANSACTION_DECIDED)
           : transaction->topic == NULL ? STATUS_TOPIC_UNKNOWN
                                        : STATUS_OK;
}

void apply_settle(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    const struct operation_settle *settle = &operation->settle;
    struct transaction *transaction = find(machine, settle->half_position);
    if (transaction == NULL) {
        result->status = STATUS_TRANSACTION_UNKNOWN;
        return;
    }
    if (decision_is_settled(machine, transaction, settle->decision)) {
        result->status = STATUS_SETTLED;
        return;
    }
    if (settle->decision != DECISION_RECHECK) {
        bool claims = settle->decision == DECISION_CLAIM;
        enum status verdict =
            transaction_verdict(transaction, claims ? DECISION_COMMIT : settle->decision);
        if (!claims || !claim_open(machine, transaction, result)) {
            decide(machine, transaction, claims ? DECISION_COMMIT : settle->decision,
                   machine->entry_position + operation->offset, result);
        }
        ASSERT(result->status == verdict); // A dry run has promised it.
        if (result->transaction.changed) {
            transaction->settled_by_hand = true;
        }
        return;
    }
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
    if (transaction->state != TRANSACTION_PENDING && transaction->state != TRANSACTION_EXPIRED) {
        result->status = STATUS_TRANSACTION_DECIDED;
        return;
    }
    check_anew(machine, transaction, machine->meta.clock_ms);
    result->status = STATUS_OK;
    result->transaction.state = TRANSACTION_PENDING;
    result->transaction.changed = true;
}

/* Outcomes go in order, and their buckets are in no cache by then: fetch several at once. */
static void expect_outcomes(const struct machine *machine, uint32_t count)
{
    for (const struct list *at = machine->outcomes.next; at != &machine->outcomes && count > 0;
         at = at->next, count--) {
        const struct transaction *decided = CONTAINER_OF(at, const struct transaction, outcome);
        transaction_index_expect_position(&machine->transactions, decided->position);
        transaction_index_expect_identity(&machine->identities, decided->identity);
    }
}

void transactions_forget(struct machine *machine)
{
    enum { AHEAD = 16 };
    const struct meta_row *meta = &machine->meta;
    for (uint32_t count = 0; !list_empty(&machine->outcomes); count++) {
        struct transaction *oldest =
            CONTAINER_OF(machine->outcomes.next, struct transaction, outcome);
        bool too_many = meta->outcome_next - meta->outcome_first > OUTCOMES_MAX;
        bool too_old = oldest->decided_ms + OUTCOME_RETENTION_MS <= meta->clock_ms;
        if (!too_many && !(too_old && count < FORGET_MAX)) {
            return;
        }
        if (count % AHEAD == 0) {
            expect_outcomes(machine, AHEAD);
        }
        machine->meta.outcome_first = oldest->outcome_number + 1;
        outcome_leaves(machine, oldest);
        transaction_free(machine, oldest);
    }
}

/* A commit whose delay is running was never visible, and twins in groups that keep the topic may
 * have given way to it. So its message goes where expired ones go. */
static void rescue_delayed_commits(struct machine *machine, const struct topic *topic)
{
    if (machine->feature_level < FEATURE_LEVEL_3 ||
        slice_equals_text(name_slice(&topic->name), TOPIC_CHECK_EXPIRED)) {
        return;
    }
    if (delay_topic_has_commits(machine, topic)) {
        expired_topic_get(machine); // The scheduler fires them into it.
    }
    MAP_FOREACH(node, &machine->delayed)
    {
        struct delayed *delayed = CONTAINER_OF(node, struct delayed, node);
        if (delayed->topic == topic && !delayed->recallable) {
            delayed_redirect(machine, delayed, expired_topic_get(machine));
        }
    }
}

void transactions_topic_deleted(struct machine *machine, struct topic *topic)
{
    rescue_delayed_commits(machine, topic);
    struct transaction *transaction = NULL;
    while (topic->had_transactions &&
           (transaction = transaction_walk(machine, transaction)) != NULL) {
        if (transaction->topic != topic) {
            continue;
        }
        transaction->topic = NULL;
        if (transaction->state == TRANSACTION_PENDING ||
            transaction->state == TRANSACTION_EXPIRED) {
            machine->orphans++;
            transaction_mark_dirty(machine, transaction);
        }
    }
}

/* A stored message names its queue, so it cannot move to another. From feature level 3 on it stays
 * without a topic until consumers can read that queue. */
static bool belongs_to(const struct machine *machine, const struct transaction *transaction,
                       const struct topic *topic)
{
    return transaction->topic == NULL && transaction->topic_hash == topic_hash_of(topic) &&
           (machine->feature_level < FEATURE_LEVEL_3 ||
            transaction->queue_id < topic->read_queue_count);
}

/* Open transactions of a deleted topic find their way again when it is created anew. */
static void adopt(struct machine *machine, enum transaction_state state, struct topic *topic)
{
    LIST_FOREACH(node, &machine->ages[state])
    {
        struct transaction *transaction = CONTAINER_OF(node, struct transaction, age);
        if (belongs_to(machine, transaction, topic)) {
            transaction_set_topic(transaction, topic);
            topic_queues_grow(machine, topic, (uint32_t)transaction->queue_id + 1);
            transaction_count_wait(transaction, 1);
            machine->orphans--;
            if (machine->feature_level >= FEATURE_LEVEL_3 && state == TRANSACTION_EXPIRED &&
                transaction->claim == CLAIM_OPEN) {
                transaction_move(machine, transaction, MOVE_CLAIM, 0);
            }
            transaction_mark_dirty(machine, transaction);
        }
    }
}

void transactions_topic_created(struct machine *machine, struct topic *topic)
{
    if (machine->orphans > 0) {
        adopt(machine, TRANSACTION_PENDING, topic);
        adopt(machine, TRANSACTION_EXPIRED, topic);
    }
}

static struct transaction *find(const struct machine *machine, uint64_t position)
{
    return transaction_index_find_position(&machine->transactions, position);
}
