/* Expands OPERATION_TABLE into data: the rules and the layout of each operation. */
#include "broker/machine/items/items.h"
#include "broker/machine/items/users.h"
#include "broker/machine/operations/layout.h"
#include "common/base/cluster/capability.h"
#include "common/base/name.h"
#include "common/remoting/attributes/group_attributes.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/mirror/mirror_protocol.h"

/* --- Checks that span several fields ------------------------------------------------------ */

static bool any_body(enum operation_type type, const void *body)
{
    (void)type;
    (void)body;
    return true;
}

static bool serial_body_valid(enum operation_type type, const void *body)
{
    (void)type;
    return serial_valid(body);
}

static bool end_valid(enum operation_type type, const void *body)
{
    const struct operation_end *end = body;
    (void)type;
    return end->decision == DECISION_ROLLBACK
               ? end->grace_ms == 0 || end->from_check
               : end->decision == DECISION_COMMIT && end->grace_ms == 0;
}

static bool settle_valid(enum operation_type type, const void *body)
{
    enum decision decision = ((const struct operation_settle *)body)->decision;
    (void)type;
    return decision == DECISION_COMMIT || decision == DECISION_ROLLBACK ||
           decision == DECISION_RECHECK || decision == DECISION_CLAIM;
}

static bool group_put_valid(enum operation_type type, const void *body)
{
    const struct retry_policy *policy =
        &((const struct operation_group_put *)body)->config.retry_policy;
    return retry_policy_valid(policy) &&
           (type != OPERATION_GROUP_PUT_POLICY || policy->type != RETRY_POLICY_DEFAULT);
}

static bool peer_valid(enum operation_type type, const void *body)
{
    const struct operation_peer *peer = body;
    struct name name;
    (void)type;
    return peer->name.size > 0 && name_set(&name, peer->name);
}

static bool item_valid(enum operation_type type, const void *body)
{
    const struct operation_item *item = body;
    (void)type;
    return item_class_of(item->key) < ITEM_CLASSES &&
           (item->mode <= ITEM_DROP || item->value.size >= sizeof(uint64_t)) &&
           (item->mode != ITEM_CARRY_OUT || item->key.data[0] == ITEM_DELETION);
}

static bool backup_valid(enum operation_type type, const void *body)
{
    const struct operation_backup *backup = body;
    (void)type;
    return (backup->action == BACKUP_BEGIN || backup->action == BACKUP_FORK) ==
           (backup->lineage != 0);
}

static bool text_fits(struct slice text, size_t size_max)
{
    return text.size == 0 || (text.size <= size_max && memchr(text.data, 0, text.size) == NULL);
}

/* Checks the number and length of the lite queue names, so that every store key built from them
 * fits. */
static bool names_fit(enum operation_type type, const struct operation_lite *lite)
{
    size_t size_max = lite->topic.size == 0 ? NAME_MAX_SIZE : LITE_NAME_MAX;
    size_t count = 0;
    struct slice name;
    for (struct slice rest = lite->names; lite_list_next(&rest, &name); count++) {
        bool marked =
            type == OPERATION_LITE_SYNC && name.size > 0 && name.data[0] == LITE_HOME_MARK;
        if (name.size == marked || name.size - marked > size_max) {
            return false;
        }
    }
    if (type == OPERATION_LITE_MESSAGE) {
        return count >= 1 && count <= LMQS_PER_MESSAGE_MAX;
    }
    return type == OPERATION_LITE_SYNC || (count == 1 && name.size == lite->names.size);
}

static bool lite_valid(enum operation_type type, const void *body)
{
    const struct operation_lite *lite = body;
    unsigned action_max = type == OPERATION_LITE_SYNC     ? LITE_SYNC_LEAVE
                          : type == OPERATION_LITE_SETTLE ? LITE_SETTLE_BURY
                          : type == OPERATION_LITE_SEEK   ? LITE_SEEK_COMMIT
                          : type == OPERATION_LITE_SWEEP  ? LITE_SWEEP_MIRROR
                                                          : 0;
    return text_fits(lite->topic, TOPIC_NAME_MAX) && text_fits(lite->names, SIZE_MAX) &&
           text_fits(lite->group, GROUP_NAME_MAX) && text_fits(lite->client, NAME_MAX_SIZE) &&
           names_fit(type, lite) && lite->action <= action_max && lite->offset >= 0 &&
           lite->duration_ms <= DELAY_MAX_MS;
}

static bool mirror_valid(enum operation_type type, const void *body)
{
    const struct operation_mirror *mirror = body;
    if (mirror->flags >= 2 * MIRROR_DISPATCHES || mirror->from >= MIRROR_PHASE_COUNT ||
        mirror->to >= MIRROR_PHASE_COUNT) {
        return false;
    }
    if (type == OPERATION_STANDBY) {
        bool adopts = mirror->action == MIRROR_ADOPT && mirror->id != 0 &&
                      (mirror->to == MIRROR_SWITCHING || mirror->to == MIRROR_DONE);
        return (adopts || mirror->action == MIRROR_START) && mirror->data.size <= MIRROR_SOURCE_MAX;
    }
    if (type != OPERATION_MIRROR) {
        return mirror->action == 0 && mirror->name.size <= TOPIC_NAME_DERIVED_MAX;
    }
    size_t data_max = mirror->action == MIRROR_STEP ? MIRROR_NOTES_MAX : MIRROR_SOURCE_MAX;
    return mirror->action >= MIRROR_START && mirror->action <= MIRROR_FENCE &&
           mirror->data.size <= data_max;
}

/* --- The kinds of fields ------------------------------------------------------------------ */

// `path` names a member of struct operation, whose bodies all begin at the same offset.
// NOLINTBEGIN(bugprone-macro-parentheses,bugprone-sizeof-expression)
// clang-format off
#define MEMBER(path) (((struct operation *)NULL)->path)
#define AT(path) (uint32_t)(offsetof(struct operation, path) - offsetof(struct operation, messages))
#define PLACE(path) .name = #path, .at = AT(path), .size = sizeof MEMBER(path)
#define INTEGER(path) PLACE(path), .kind = _Generic(MEMBER(path), bool: FIELD_BOOL, \
    int32_t: FIELD_SIGNED, int64_t: FIELD_SIGNED, default: FIELD_UNSIGNED)
#define FIELDS(...) (const struct field[]){__VA_ARGS__, NO_FIELD}
#define ELEMENTS(path, count) .name = #path, .kind = FIELD_ARRAY, .at = AT(path), \
    .size = sizeof MEMBER(path)[0], .max = sizeof MEMBER(path) / sizeof MEMBER(path)[0], \
    .count_at = AT(count)
#define NO_FIELD {.kind = FIELD_END}
#define ANY_SIZE UINT32_MAX

/* Fields of a body that is encoded as a msgpack map. */
#define INT(path) {INTEGER(path)}
#define RANGE(path, low, high) {INTEGER(path), .min = (low), .max = (high)}
#define UNLESS_ZERO(path, high) {INTEGER(path), .max = (high), .optional = true}
#define TEXT(path, high) {PLACE(path), .kind = FIELD_TEXT, .max = (high)}
#define VARIANT(path) {PLACE(path), .kind = FIELD_VARIANT, .optional = true}
#define TUPLE(path, ...) {.name = #path, .kind = FIELD_ARRAY, .head = FIELDS(__VA_ARGS__)}
#define LIST(path, count, ...) {ELEMENTS(path, count), .each = FIELDS(__VA_ARGS__)}
#define HEADED_LIST(path, count, first, ...) \
    {ELEMENTS(path, count), .head = FIELDS(first), .each = FIELDS(__VA_ARGS__)}
#define IMPLIED(path) {PLACE(path), .kind = FIELD_IMPLIED}

/* Fields of a body that is encoded as packed bytes. */
#define LE(path, bytes) {INTEGER(path), .width = (bytes)}
#define LE_RANGE(path, bytes, low, high) \
    {INTEGER(path), .width = (bytes), .min = (low), .max = (high)}
/* Like LE, but with the label to show in log-operations.md. For a union member whose own name
 * would mislead there. */
#define LE_AS(label, path, bytes) {.name = (label), .at = AT(path), .size = sizeof MEMBER(path), \
    .kind = FIELD_UNSIGNED, .width = (bytes)}
#define ZERO(bytes) {.name = "zero", .kind = FIELD_UNSIGNED, .width = (bytes)}
#define SIZED(path, bytes, low, high) \
    {PLACE(path), .kind = FIELD_TEXT, .width = (bytes), .min = (low), .max = (high)}
#define REST(path, low, high) SIZED(path, 0, low, high)
#define SIZED_MAP(...) {.name = "map", .kind = FIELD_MAP, .width = 4, .head = FIELDS(__VA_ARGS__)}

/* Fields that both a map and a packed body can have. */
#define BYTES(path) {PLACE(path), .kind = FIELD_BYTES}
#define SHOWN(path) {INTEGER(path), .width = 8, .shown = true}

enum {
    STORES = TRAIT_STORES, ARRIVES = TRAIT_ARRIVES, RETURNS_POPS = TRAIT_RETURNS_POPS,
    IDLE = TRAIT_IDLE, LAX = TRAIT_LAX, ONCE = TRAIT_ONCE, PREPARES = TRAIT_PREPARES,
    DELAYS = TRAIT_DELAYS, BURIES = TRAIT_BURIES, IMPORTS = TRAIT_IMPORTS,
    CONSUMES = TRAIT_CONSUMES, PUTS = TRAIT_PUTS, DELETES = TRAIT_DELETES,
    SETS_TOPICS = TRAIT_SETS_TOPICS, AWAITED = TRAIT_AWAITED,
};

#define ABOUT(kind, path) .subject = SUBJECT_##kind, .subject_at = AT(path)
#define FAMILY(member) _Generic(MEMBER(member), struct operation_review: FAMILY_REVIEW, \
    struct operation_mirror: FAMILY_MIRROR, struct operation_history: FAMILY_HISTORY, \
    struct operation_lite: FAMILY_LITE, default: FAMILY_NONE)
#define RULES(capability, version, version_max, author, gate, result, ...) \
    CAPABILITY_##capability, version, version_max, AUTHOR_##author, GATE_##gate, RESULT_##result, \
    __VA_ARGS__
#define ROW(name, number, member, purpose, rules, apply, foresee, valid, form, ...) \
    [number] = {#name, purpose, RULES rules, .family = FAMILY(member), \
                .layout = &(const struct layout){FORM_##form, sizeof MEMBER(member), \
                                                 FIELDS(__VA_ARGS__), valid}},
// clang-format on

static const struct operation_row rows[] = {OPERATION_TABLE(ROW, ROW)};
// NOLINTEND(bugprone-macro-parentheses,bugprone-sizeof-expression)

const struct operation_row *operation_row_of(unsigned type)
{
    return type < sizeof rows / sizeof rows[0] && rows[type].name != NULL ? &rows[type] : NULL;
}
