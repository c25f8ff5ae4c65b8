/* The index of timers by key (timer_index.h). Rows are partitioned by due time and deleted a whole
 * partition at a time. Firing therefore does not touch them, and a recall can see that a copy has
 * fired. docs/internals/storage.md has their layout. */
#include "broker/machine/delays/timer_index.h"

#include "broker/machine/delays/delay_rows.h"
#include "broker/machine/queues/recalls.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"

enum {
    PARTITION_MS = 1 << 26, /* One partition spans about 19 hours of due times. */
    ID_OF_REVOKED = 0, /* An unused topic id, under which applied REVOKE operations are stored. */
    /* Under the topic id ID_OF_REVOKED, the key hash of the rows that record acknowledged sends of
     * timers. */
    HASH_OF_RECEIPTS = 1,
    AT_STORED = 8 + 4 + MESSAGE_DIGEST_SIZE,
    TRACE_SIZE = AT_STORED + 8,
    INDEXED_PER_ENTRY = LIMITS_PICK(1024, 2),
    READ_AHEAD = LIMITS_PICK(256, 2),
};

static struct key key_of(uint64_t partition, uint64_t topic_id, uint64_t key_hash, uint64_t due_ms,
                         uint64_t position)
{
    const uint64_t parts[] = {partition, topic_id, key_hash, due_ms, position};
    struct key key = key_family_first(KEY_TIMER_INDEX);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++, key.size += 8) {
        be64_put(key.bytes + key.size, parts[i]);
    }
    return key;
}

/* Retry topics are not indexed, because their messages cannot be recalled. */
static bool is_indexed(const struct topic *topic)
{
    return topic != NULL && !topic_is_retry(name_slice(&topic->name));
}

void timer_index_add(struct machine *machine, const struct topic *topic,
                     const struct message *message, uint64_t position, uint64_t due_ms)
{
    struct slice text;
    if (!machine_has(machine, CAPABILITY_CLUSTER_RECALLS) || !is_indexed(topic) ||
        !properties_find(message->properties, PROPERTY_TIMER_OUT_MS, &text) ||
        !properties_find(message->properties, PROPERTY_UNIQUE_KEY, &text)) {
        return;
    }
    const struct identity_rule *rule = machine_identity_rule(machine);
    struct message_digest digest = message_digest_of(rule, message);
    struct key key = key_of(due_ms / PARTITION_MS, topic->id,
                            message_key_hash(topic_hash_of(topic), text), due_ms, position);
    uint8_t value[TRACE_SIZE];
    le64_put(value, (uint64_t)message->born_time_ms);
    le32_put(value + 8, rule->id);
    memcpy(value + 12, &digest, sizeof digest);
    le64_put(value + AT_STORED, machine->meta.clock_ms);
    paged_add(machine, key_slice(&key), slice_of(value, sizeof value));
}

/* Indexes the row under keys[0], which is the hash of the message's UNIQ_KEY. */
void timer_index_add_row(struct machine *machine, const struct delayed_row *row)
{
    if (machine_has(machine, CAPABILITY_CLUSTER_RECALLS) && row->key_count > 0 &&
        is_indexed(topic_by_id(machine, row->topic_id))) {
        struct key key = key_of(row->due_ms / PARTITION_MS, row->topic_id, row->keys[0],
                                row->due_ms, row->position);
        paged_put(machine, key_slice(&key), slice_text(""));
    }
}

static bool trace_decode(const struct machine *machine, struct slice key, struct slice value,
                         struct timer_trace *trace)
{
    if (key.size != key_of(0, 0, 0, 0, 0).size || (value.size != 0 && value.size != TRACE_SIZE)) {
        (void)paged_contradiction(machine);
        return false;
    }
    *trace = (struct timer_trace){.due_ms = be64_get(key.data + key.size - 16),
                                  .position = be64_get(key.data + key.size - 8),
                                  .described = value.size > 0};
    if (trace->described) {
        trace->born_ms = (int64_t)le64_get(value.data);
        trace->stored_ms = le64_get(value.data + AT_STORED);
        trace->rule_id = le32_get(value.data + 8);
        memcpy(&trace->digest, value.data + 12, sizeof trace->digest);
    }
    return true;
}

bool machine_timer_next(const struct machine *machine, const struct topic *topic, struct slice key,
                        uint64_t until_ms, struct timer_trace *trace)
{
    uint64_t hash = message_key_hash(topic_hash_of(topic), key);
    // The loop continues after a cache miss, so that one fetch loads all partitions.
    bool missed = false;
    for (uint64_t at = trace->due_ms / PARTITION_MS; at <= until_ms / PARTITION_MS; at++) {
        struct key from = key_of(at, topic->id, hash, trace->due_ms, trace->position + 1);
        struct key to = key_of(at, topic->id, hash, until_ms + 1, 0);
        struct paged_walk walk;
        struct slice found;
        struct slice value;
        paged_walk_begin(&walk, machine, key_slice(&from), key_slice(&to), READ_AHEAD);
        enum status status = paged_walk_next(&walk, &found, &value);
        if (status == STATUS_OK) {
            return !missed && trace_decode(machine, found, value, trace);
        }
        missed |= status != STATUS_NOT_FOUND;
    }
    return false;
}

void timer_index_note_revoked(struct machine *machine, const struct operation *revoke,
                              uint64_t due_ms)
{
    struct key key = key_of(due_ms / PARTITION_MS, ID_OF_REVOKED, 0, 0, revoke->revoke.position);
    paged_put(machine, key_slice(&key), revoke->body);
}

bool machine_timer_revoked(const struct machine *machine, uint64_t position, uint64_t due_ms,
                           struct operation_revoke *out)
{
    uint64_t upper = (due_ms + PARTITION_MS / 2) / PARTITION_MS;
    for (uint64_t at = upper > 0 ? upper - 1 : 0; at <= upper; at++) {
        struct key key = key_of(at, ID_OF_REVOKED, 0, 0, position);
        struct slice value;
        if (paged_get(machine, key_slice(&key), &value) != STATUS_OK) {
            continue;
        }
        if (operation_body_decode(OPERATION_REVOKE, value, out) == STATUS_OK) {
            return true;
        }
        (void)paged_contradiction(machine);
    }
    return false;
}

void apply_receipts(struct machine *machine, const struct operation *operation,
                    struct operation_result *result)
{
    (void)result;
    for (uint32_t i = 0; i < operation->receipts.count; i++) {
        const struct receipt *receipt = &operation->receipts.timers[i];
        struct key key = key_of(receipt->due_ms / PARTITION_MS, ID_OF_REVOKED, HASH_OF_RECEIPTS, 0,
                                receipt->position);
        paged_put(machine, key_slice(&key), slice_text(receipt->slow ? "s" : ""));
    }
}

enum timer_answer machine_timer_answer(const struct machine *machine,
                                       const struct timer_trace *trace)
{
    if (!trace->described || trace->stored_ms <= mirror_standing(machine).switched_ms) {
        return ANSWER_UNRECORDED;
    }
    uint64_t upper = (trace->due_ms + PARTITION_MS / 2) / PARTITION_MS;
    for (uint64_t at = upper > 0 ? upper - 1 : 0; at <= upper; at++) {
        struct key key = key_of(at, ID_OF_REVOKED, HASH_OF_RECEIPTS, 0, trace->position);
        struct slice value;
        if (paged_get(machine, key_slice(&key), &value) == STATUS_OK) {
            return value.size == 0 ? ANSWER_GIVEN : ANSWER_SLOW;
        }
    }
    return ANSWER_FAILED;
}

/* --- Timers of earlier feature levels ----------------------------------------------------- */

void timer_index_begin(struct machine *machine)
{
    if (machine->meta.counters.delayed_waiting > 0) {
        machine->timers_unindexed = key_schedule(0, 0, 0);
    }
}

bool machine_timers_indexed(const struct machine *machine)
{
    return machine->timers_unindexed.size == 0;
}

/* Begins a walk over the timers that are not indexed yet. Returns false if there are none, or while
 * some delayed messages are still unpaged: those could enter the schedule behind the walk. */
static bool walk_unindexed(const struct machine *machine, struct paged_walk *walk)
{
    if (machine_timers_indexed(machine) || machine_delayed_resident(machine) > 0) {
        return false;
    }
    struct key to = key_schedule(UINT64_MAX, 0, 0);
    paged_walk_begin(walk, machine, key_slice(&machine->timers_unindexed), key_slice(&to),
                     INDEXED_PER_ENTRY);
    return true;
}

void timer_index_foresee(const struct machine *machine)
{
    struct paged_walk walk;
    struct waiting waiting;
    unsigned left = walk_unindexed(machine, &walk) ? INDEXED_PER_ENTRY : 0;
    while (left > 0 && waiting_next(&walk, &waiting) == STATUS_OK) {
        left--;
    }
}

static void index_some(struct machine *machine)
{
    struct paged_walk walk;
    struct waiting waiting;
    const struct delayed_row *row = &waiting.row;
    for (unsigned left = walk_unindexed(machine, &walk) ? INDEXED_PER_ENTRY : 0; left > 0; left--) {
        if (waiting_next(&walk, &waiting) != STATUS_OK) {
            struct key cursor = key_family_first(KEY_EXPIRING_HEAD);
            kv_batch_delete(machine->deletes, key_slice(&cursor));
            machine->timers_unindexed.size = 0;
            return;
        }
        timer_index_add_row(machine, row);
        machine->timers_unindexed = key_schedule(row->topic_id, row->due_ms, row->position + 1);
    }
}

/* Returns the first partition to keep. Rows stay for twice COPY_EARLY_MAX_MS after their due time,
 * to allow for other broker groups' clocks. */
static uint64_t first_needed(uint64_t now_ms)
{
    const uint64_t kept_ms = 2 * (uint64_t)COPY_EARLY_MAX_MS;
    return now_ms < kept_ms ? 0 : (now_ms - kept_ms) / PARTITION_MS;
}

void timer_index_enter(struct machine *machine, uint64_t before_ms)
{
    uint64_t first = first_needed(machine->meta.clock_ms);
    index_some(machine);
    if (machine_has(machine, CAPABILITY_CLUSTER_RECALLS) && machine->meta.counters.delayed > 0 &&
        first > first_needed(before_ms)) {
        struct key from = key_of(0, 0, 0, 0, 0);
        struct key to = key_of(first, 0, 0, 0, 0);
        ASSERT(first * PARTITION_MS + COPY_EARLY_MAX_MS <= machine->meta.clock_ms);
        paged_delete_range(machine, key_slice(&from), key_slice(&to));
    }
}

enum status timer_index_load(struct machine *machine, struct slice value)
{
    machine->timers_unindexed = key_schedule(0, 0, 0);
    if (value.size != machine->timers_unindexed.size || value.data[0] != KEY_SCHEDULE) {
        return STATUS_CORRUPT;
    }
    memcpy(machine->timers_unindexed.bytes, value.data, value.size);
    return STATUS_OK;
}

void timer_index_checkpoint(const struct machine *machine, struct kv_batch *batch)
{
    if (!machine_timers_indexed(machine)) {
        struct key key = key_family_first(KEY_EXPIRING_HEAD);
        kv_batch_put(batch, key_slice(&key), key_slice(&machine->timers_unindexed));
    }
}

uint64_t timer_index_hash(const struct machine *machine)
{
    return machine_timers_indexed(machine) ? 0 : map_hash(key_slice(&machine->timers_unindexed));
}
