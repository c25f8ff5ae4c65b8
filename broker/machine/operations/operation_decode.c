#include "broker/machine/operations/operation_decode.h"

#include "broker/machine/operations/map_reader.h"
#include "broker/machine/operations/operation_fields.h"
#include "common/base/feature_level.h"
#include "common/remoting/group_attributes.h"

static enum status half_decode(struct operation *operation)
{
    struct slice body = operation->body;
    if (body.size <= HALF_PREFIX_SIZE || le32_get(body.data + 8) != 0) {
        return STATUS_MALFORMED;
    }
    operation->half.first_check_ms = le64_get(body.data);
    operation->half.delay = (struct delay){0};
    operation->half.message = slice_from(body, HALF_PREFIX_SIZE);
    return STATUS_OK;
}

/* False if it is none. */
static bool delay_decode(const uint8_t *bytes, struct delay *delay)
{
    uint32_t absolute = le32_get(bytes + 8);
    *delay = (struct delay){le64_get(bytes), absolute != 0};
    return delay->ms > 0 && absolute <= 1;
}

static enum status half_delayed_decode(struct operation *operation)
{
    struct slice body = operation->body;
    if (body.size <= HALF_DELAYED_PREFIX_SIZE ||
        !delay_decode(body.data + 8, &operation->half.delay)) {
        return STATUS_MALFORMED;
    }
    operation->half.first_check_ms = le64_get(body.data);
    operation->half.message = slice_from(body, HALF_DELAYED_PREFIX_SIZE);
    return STATUS_OK;
}

static enum status delayed_decode(struct operation *operation)
{
    struct slice body = operation->body;
    if (body.size <= DELAYED_PREFIX_SIZE || !delay_decode(body.data, &operation->delayed.delay)) {
        return STATUS_MALFORMED;
    }
    operation->delayed.message = slice_from(body, DELAYED_PREFIX_SIZE);
    return STATUS_OK;
}

static enum decision decision_read(struct map_reader *reader, bool recheck_allowed)
{
    uint64_t value = map_reader_u64(reader);
    if (value != DECISION_COMMIT && value != DECISION_ROLLBACK &&
        !(recheck_allowed && (value == DECISION_RECHECK || value == DECISION_CLAIM))) {
        map_reader_fail(reader);
        return DECISION_UNKNOWN;
    }
    return (enum decision)value;
}

static enum status end_decode(struct slice body, struct operation_end *end)
{
    *end = (struct operation_end){0};
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case END_POSITION:
            end->half_position = map_reader_u64(&reader);
            break;
        case END_OFFSET:
            end->half_offset = map_reader_i64(&reader);
            break;
        case END_DECISION:
            end->decision = decision_read(&reader, false);
            break;
        case END_FROM_CHECK:
            end->from_check = map_reader_bool(&reader);
            break;
        case END_GRACE:
            end->grace_ms = map_reader_u64(&reader);
            break;
        case END_GROUP:
            end->producer_group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    bool provisional = end->grace_ms != 0 && end->from_check && end->decision == DECISION_ROLLBACK;
    return map_reader_end(&reader, provisional ? END_GRACE : END_FIELDS);
}

static enum status checked_decode(struct slice body, struct operation_checked *checked)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case CHECKED_NEXT_CHECK:
            checked->next_check_ms = map_reader_u64(&reader);
            break;
        case CHECKED_POSITIONS:
            checked->count = map_reader_array(&reader, CHECKED_MAX);
            for (uint32_t i = 0; i < checked->count; i++) {
                checked->half_positions[i] = map_reader_u64(&reader);
            }
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, CHECKED_FIELDS);
}

static enum status expire_decode(struct slice body, struct operation_expire *expire)
{
    expire->halt = HALT_NONE;
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case EXPIRE_POSITION:
            expire->half_position = map_reader_u64(&reader);
            break;
        case EXPIRE_AGE:
            expire->age = map_reader_bool(&reader);
            break;
        case EXPIRE_HALT: {
            uint64_t halt = map_reader_u64(&reader);
            expire->halt = halt <= HALT_IN_DOUBT ? (enum claim_halt)halt : HALT_NONE;
            break;
        }
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, expire->halt == HALT_NONE ? EXPIRE_FIELDS : EXPIRE_HALT);
}

static enum status settle_decode(struct slice body, struct operation_settle *settle)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case SETTLE_POSITION:
            settle->half_position = map_reader_u64(&reader);
            break;
        case SETTLE_DECISION:
            settle->decision = decision_read(&reader, true);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, SETTLE_FIELDS);
}

static void offset_commits_read(struct map_reader *reader, struct operation_offsets *offsets)
{
    uint32_t places = map_reader_array(reader, OFFSETS_MAX * OFFSET_COMMIT_PLACES);
    if (places % OFFSET_COMMIT_PLACES != 0) {
        map_reader_fail(reader);
    }
    offsets->count = places / OFFSET_COMMIT_PLACES;
    for (uint32_t i = 0; i < offsets->count; i++) {
        struct offset_commit *commit = &offsets->commits[i];
        commit->group = map_reader_text(reader, GROUP_NAME_MAX);
        commit->topic = map_reader_text(reader, TOPIC_NAME_DERIVED_MAX);
        commit->queue_id = map_reader_i32(reader);
        commit->offset = map_reader_i64(reader);
        commit->reset = map_reader_bool(reader);
    }
}

static enum status offsets_decode(struct slice body, struct operation_offsets *offsets)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        if (key == OFFSETS_COMMITS) {
            offset_commits_read(&reader, offsets);
        } else {
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, OFFSETS_FIELDS);
}

static enum status offset_set_decode(struct slice body, struct operation_offset_set *set)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    set->commit.reset = false;
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case OFFSET_SET_GROUP:
            set->commit.group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case OFFSET_SET_TOPIC:
            set->commit.topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case OFFSET_SET_QUEUE:
            set->commit.queue_id = map_reader_i32(&reader);
            break;
        case OFFSET_SET_OFFSET:
            set->commit.offset = map_reader_i64(&reader);
            break;
        case OFFSET_SET_DEADLINE:
            set->deadline_ms = map_reader_u64(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, OFFSET_SET_FIELDS);
}

static enum status topic_put_decode(struct slice body, struct operation_topic_put *put)
{
    struct topic_spec *config = &put->config;
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case TOPIC_PUT_NAME:
            config->name = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case TOPIC_PUT_READ_QUEUES:
            config->read_queue_count = map_reader_i32(&reader);
            break;
        case TOPIC_PUT_WRITE_QUEUES:
            config->write_queue_count = map_reader_i32(&reader);
            break;
        case TOPIC_PUT_PERM:
            config->perm = map_reader_i32(&reader);
            break;
        case TOPIC_PUT_SYS_FLAG:
            config->sys_flag = map_reader_i32(&reader);
            break;
        case TOPIC_PUT_ORDER:
            config->order = map_reader_bool(&reader);
            break;
        case TOPIC_PUT_MULTI_TAG:
            config->multi_tag = map_reader_bool(&reader);
            break;
        case TOPIC_PUT_ATTRIBUTES:
            config->attributes = map_reader_text(&reader, TOPIC_ATTRIBUTES_MAX);
            break;
        case TOPIC_PUT_CREATE_ONLY:
            put->create_only = map_reader_bool(&reader);
            break;
        case TOPIC_PUT_UNIQUE_WINDOW:
            config->unique_window_s = map_reader_i32(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, TOPIC_PUT_FIELDS);
}

static enum status topic_delete_decode(struct slice body, struct slice *name)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        if (key == TOPIC_DELETE_NAME) {
            *name = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
        } else {
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, TOPIC_DELETE_FIELDS);
}

static bool group_switch_read(struct map_reader *reader, uint32_t key, struct group_spec *config)
{
    switch (key) {
    case GROUP_PUT_CONSUME_ENABLE:
        config->consume_enable = map_reader_bool(reader);
        return true;
    case GROUP_PUT_FROM_MIN_ENABLE:
        config->consume_from_min_enable = map_reader_bool(reader);
        return true;
    case GROUP_PUT_BROADCAST_ENABLE:
        config->consume_broadcast_enable = map_reader_bool(reader);
        return true;
    case GROUP_PUT_ORDERLY:
        config->consume_orderly = map_reader_bool(reader);
        return true;
    case GROUP_PUT_NOTIFY_CHANGES:
        config->notify_changes = map_reader_bool(reader);
        return true;
    default:
        return false;
    }
}

static void retry_policy_read(struct map_reader *reader, bool needed, struct retry_policy *policy)
{
    uint32_t places = map_reader_array(reader, 1 + RETRY_POLICY_VALUES_MAX);
    policy->type = (enum retry_policy_type)map_reader_i32(reader);
    for (policy->count = 0; policy->count + 1 < places; policy->count++) {
        policy->values[policy->count] = (uint32_t)map_reader_i32(reader);
    }
    if ((needed && policy->type == RETRY_POLICY_DEFAULT) || !retry_policy_valid(policy)) {
        map_reader_fail(reader);
    }
}

static uint32_t group_put_fields(enum operation_type type)
{
    return type == OPERATION_GROUP_PUT          ? GROUP_PUT_FIELDS
           : type == OPERATION_GROUP_PUT_POLICY ? GROUP_PUT_POLICY
                                                : GROUP_PUT_ATTRIBUTES;
}

static enum status group_put_decode(struct slice body, uint32_t fields,
                                    struct operation_group_put *put)
{
    struct group_spec *config = &put->config;
    *put = (struct operation_group_put){0};
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        if (group_switch_read(&reader, key, config)) {
            continue;
        }
        switch (key) {
        case GROUP_PUT_NAME:
            config->name = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case GROUP_PUT_RETRY_QUEUES:
            config->retry_queue_count = map_reader_i32(&reader);
            break;
        case GROUP_PUT_RETRY_MAX:
            config->retry_max_times = map_reader_i32(&reader);
            break;
        case GROUP_PUT_BROKER_ID:
            config->broker_id = map_reader_i64(&reader);
            break;
        case GROUP_PUT_BROKER_ID_WHEN_SLOW:
            config->broker_id_when_slow = map_reader_i64(&reader);
            break;
        case GROUP_PUT_SYS_FLAG:
            config->sys_flag = map_reader_i32(&reader);
            break;
        case GROUP_PUT_TIMEOUT:
            config->consume_timeout_minutes = map_reader_i32(&reader);
            break;
        case GROUP_PUT_POLICY:
            retry_policy_read(&reader, fields == GROUP_PUT_POLICY, &config->retry_policy);
            break;
        case GROUP_PUT_ATTRIBUTES:
            config->attributes = map_reader_text(&reader, GROUP_ATTRIBUTES_MAX);
            break;
        case GROUP_PUT_CREATE_ONLY:
            put->create_only = map_reader_bool(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, fields);
}

static enum status group_delete_decode(struct slice body, struct operation_group_delete *del)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case GROUP_DELETE_NAME:
            del->name = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case GROUP_DELETE_CLEAN:
            del->clean_offsets = map_reader_bool(&reader);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, GROUP_DELETE_FIELDS);
}

static enum status feature_level_decode(struct slice body, uint32_t *level)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        uint64_t number = key == FEATURE_NUMBER ? map_reader_u64(&reader) : 0;
        if (number < FEATURE_LEVEL_2 || number > FEATURE_LEVEL_SUPPORTED) {
            map_reader_fail(&reader);
        }
        *level = (uint32_t)number;
    }
    return map_reader_end(&reader, FEATURE_FIELDS);
}

static enum status cut_decode(struct slice body, struct operation_cut *cut)
{
    cut->early_segments = 0;
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        if (key == CUT_POSITION) {
            cut->position = map_reader_u64(&reader);
        } else if (key == CUT_EARLY) {
            cut->early_segments = map_reader_u64(&reader);
        } else {
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, cut->early_segments == 0 ? CUT_FIELDS : CUT_EARLY);
}

static void lock_places_read(struct map_reader *reader, struct operation_lock *lock)
{
    uint32_t places = map_reader_array(reader, LOCK_PLACES_MAX * LOCK_PLACE_PLACES);
    if (places % LOCK_PLACE_PLACES != 0) {
        map_reader_fail(reader);
    }
    lock->count = places / LOCK_PLACE_PLACES;
    for (uint32_t i = 0; i < lock->count; i++) {
        lock->places[i].topic = map_reader_text(reader, TOPIC_NAME_DERIVED_MAX);
        lock->places[i].queue_id = map_reader_i32(reader);
    }
}

static enum lock_action lock_action_read(struct map_reader *reader)
{
    uint64_t action = map_reader_u64(reader);
    if (action < LOCK_TAKE || action > LOCK_EXTEND) {
        map_reader_fail(reader);
    }
    return (enum lock_action)action;
}

static uint32_t lease_read(struct map_reader *reader)
{
    uint64_t lease_ms = map_reader_u64(reader);
    if (lease_ms > LOCK_LEASE_MAX_MS) {
        map_reader_fail(reader);
    }
    return (uint32_t)lease_ms;
}

static enum status lock_decode(struct slice body, struct operation_lock *lock)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case LOCK_ACTION:
            lock->action = lock_action_read(&reader);
            break;
        case LOCK_GROUP:
            lock->group = map_reader_text(&reader, GROUP_NAME_MAX);
            break;
        case LOCK_CLIENT:
            lock->client = map_reader_text(&reader, CLIENT_ID_MAX);
            break;
        case LOCK_LEASE:
            lock->lease_ms = lease_read(&reader);
            break;
        case LOCK_SINCE:
            lock->since_ms = map_reader_u64(&reader);
            break;
        case LOCK_PLACES:
            lock_places_read(&reader, lock);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, LOCK_FIELDS);
}

static enum status fire_decode(struct slice body, struct operation_fire *fire)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        if (key == FIRE_POSITION) {
            fire->position = map_reader_u64(&reader);
        } else {
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, FIRE_FIELDS);
}

static enum status recall_decode(struct slice body, struct operation_recall *recall)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    uint32_t key;
    while (map_reader_key(&reader, &key)) {
        switch (key) {
        case RECALL_POSITION:
            recall->position = map_reader_u64(&reader);
            break;
        case RECALL_TOPIC:
            recall->topic = map_reader_text(&reader, TOPIC_NAME_DERIVED_MAX);
            break;
        case RECALL_UNIQUE_KEY:
            recall->unique_key = map_reader_text(&reader, KEY_SIZE_MAX);
            break;
        default:
            map_reader_fail(&reader);
        }
    }
    return map_reader_end(&reader, RECALL_FIELDS);
}

static enum status tick_decode(struct slice body)
{
    struct map_reader reader;
    map_reader_init(&reader, body);
    return map_reader_end(&reader, 0);
}

static enum status pop_family_decode(struct operation *operation)
{
    struct slice body = operation->body;
    switch (operation->type) {
    case OPERATION_POP:
    case OPERATION_POP_ORDERED:
        return operation_pop_decode(body, operation->type == OPERATION_POP_ORDERED,
                                    &operation->pop);
    case OPERATION_ACK:
        return operation_ack_decode(body, &operation->ack);
    case OPERATION_RELEASE:
        return operation_release_decode(body, &operation->release);
    case OPERATION_INVISIBLE:
    case OPERATION_RENEW:
        operation->invisible.keep_handle = operation->type == OPERATION_RENEW;
        return operation_invisible_decode(body, &operation->invisible);
    case OPERATION_DEAD_LETTER:
        return operation_dead_letter_decode(body, &operation->dead_letter);
    case OPERATION_MODE_PUT:
        return operation_mode_put_decode(body, &operation->mode_put);
    default:
        UNREACHABLE();
    }
}

static enum status delay_family_decode(struct operation *operation)
{
    struct slice body = operation->body;
    switch (operation->type) {
    case OPERATION_DELAYED:
        return delayed_decode(operation);
    case OPERATION_FIRE:
        return fire_decode(body, &operation->fire);
    case OPERATION_FIRE_DUE:
        return operation_fire_due_decode(body, &operation->fire_due);
    case OPERATION_HALF_DELAYED:
        return half_delayed_decode(operation);
    case OPERATION_RECALL:
        return recall_decode(body, &operation->recall);
    case OPERATION_REVOKE:
        return operation_revoke_decode(body, &operation->revoke);
    default:
        UNREACHABLE();
    }
}

static enum status feature_decode(struct operation *operation)
{
    switch (operation->type) {
    case OPERATION_BACKUP:
        return operation_backup_decode(operation->body, &operation->backup);
    case OPERATION_REFILL:
        return operation_refill_decode(operation->body, &operation->refill);
    default:
        if (operation_is_review(operation->type)) {
            return operation_review_decode(operation);
        }
        if (operation_is_history(operation->type)) {
            return operation_history_decode(operation);
        }
        return operation_is_lite(operation->type) ? operation_lite_decode(operation)
                                                  : operation_mirror_decode(operation);
    }
}

enum status operation_body_decode(struct operation *operation)
{
    struct slice body = operation->body;
    switch (operation->type) {
    case OPERATION_MESSAGE:
        return body.size > 0 ? STATUS_OK : STATUS_MALFORMED;
    case OPERATION_HALF:
        return half_decode(operation);
    case OPERATION_END:
        return end_decode(body, &operation->end);
    case OPERATION_CHECKED:
        return checked_decode(body, &operation->checked);
    case OPERATION_EXPIRE:
        return expire_decode(body, &operation->expire);
    case OPERATION_SETTLE:
        return settle_decode(body, &operation->settle);
    case OPERATION_OFFSETS:
        return offsets_decode(body, &operation->offsets);
    case OPERATION_TOPIC_PUT:
        return topic_put_decode(body, &operation->topic_put);
    case OPERATION_TOPIC_DELETE:
        return topic_delete_decode(body, &operation->topic_delete);
    case OPERATION_GROUP_PUT:
    case OPERATION_GROUP_PUT_POLICY:
    case OPERATION_GROUP_PUT_ATTRIBUTES:
        return group_put_decode(body, group_put_fields(operation->type), &operation->group_put);
    case OPERATION_GROUP_DELETE:
        return group_delete_decode(body, &operation->group_delete);
    case OPERATION_TICK:
        return tick_decode(body);
    case OPERATION_FEATURE_LEVEL:
        return feature_level_decode(body, &operation->feature_level);
    case OPERATION_CUT:
        return cut_decode(body, &operation->cut);
    case OPERATION_CLOCK:
        return operation_clock_decode(body, &operation->clock);
    case OPERATION_RELOCATE:
    case OPERATION_RELOCATE_PINNED:
        return operation_relocate_decode(operation);
    case OPERATION_LOCK:
        return lock_decode(body, &operation->lock);
    case OPERATION_DELAYED:
    case OPERATION_FIRE:
    case OPERATION_FIRE_DUE:
    case OPERATION_RECALL:
    case OPERATION_REVOKE:
    case OPERATION_HALF_DELAYED:
        return delay_family_decode(operation);
    case OPERATION_POP:
    case OPERATION_POP_ORDERED:
    case OPERATION_ACK:
    case OPERATION_RELEASE:
    case OPERATION_INVISIBLE:
    case OPERATION_RENEW:
    case OPERATION_DEAD_LETTER:
    case OPERATION_MODE_PUT:
        return pop_family_decode(operation);
    case OPERATION_CLAIM:
        return operation_claim_decode(body, &operation->claim);
    case OPERATION_RESOLVE:
        return operation_resolve_decode(body, &operation->resolve);
    case OPERATION_PEER:
        return operation_peer_decode(body, &operation->peer);
    case OPERATION_OFFSET_SET:
        return offset_set_decode(body, &operation->offset_set);
    case OPERATION_ITEM:
        return operation_item_decode(body, &operation->item);
    case OPERATION_USER_PUT:
        return operation_user_put_decode(body, &operation->user_put);
    default:
        return feature_decode(operation);
    }
}
