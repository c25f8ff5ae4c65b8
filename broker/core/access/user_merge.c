#include "broker/core/access/user_merge.h"

#include "broker/core/access/user_record.h"
#include "broker/core/access/user_stamps.h"
#include "broker/machine/users.h"

struct side {
    struct user_copy copy;
    json_t *record; /* NULL: deleted. */
    json_t *stamps;
    bool stamped;
};

static struct side side_open(struct user_copy copy)
{
    struct side side = {.copy = copy, .record = user_record_parse(copy.record)};
    side.stamped = json_object_get(side.record, USER_STAMPS) != NULL;
    side.stamps = user_stamps_take(side.record, copy.stamp);
    return side;
}

static void side_close(struct side *side)
{
    json_decref(side->record);
    json_decref(side->stamps);
}

static bool is_later(const struct side *side, const struct side *other, const char *part,
                     const json_t *resource)
{
    return user_stamp_of(side->stamps, part, resource) >
           user_stamp_of(other->stamps, part, resource);
}

/* False if `other` has no later part. */
static bool put_combined(const struct side *base, const struct side *other, bool adds,
                         struct buf *out)
{
    json_t *record = json_copy(base->record);
    json_t *stamps = json_copy(base->stamps);
    for (size_t i = 0; i < USER_FIELDS; i++) {
        json_t *value = json_object_get(other->record, user_field_name(i));
        if (value != NULL && is_later(other, base, user_field_name(i), NULL)) {
            json_object_set(record, user_field_name(i), value);
        }
    }
    json_object_set_new(record, "policies", json_array());
    for (struct user_entry at = {0}; user_record_next(base->record, &at);) {
        if (!is_later(other, base, at.type, at.resource)) {
            user_record_add(record, &at);
        }
    }
    for (struct user_entry at = {0}; adds && user_record_next(other->record, &at);) {
        if (is_later(other, base, at.type, at.resource)) {
            user_record_add(record, &at);
        }
    }
    if (!adds) { // What it lacks may be a Deny.
        json_object_set_new(record, "userStatus", json_string("disable"));
    }
    for (void *at = json_object_iter(other->stamps); at != NULL;
         at = json_object_iter_next(other->stamps, at)) {
        const char *part = json_object_iter_key(at);
        user_stamp_raise(stamps, part, NULL, user_stamp_of(other->stamps, part, NULL));
    }
    bool changed = !json_equal(stamps, base->stamps);
    if (changed) {
        user_stamps_dump(record, stamps, out);
    }
    json_decref(record);
    json_decref(stamps);
    return changed;
}

static uint64_t merge(const struct side *base, const struct side *other, struct buf *out)
{
    size_t begin = out->size;
    uint64_t latest = base->copy.stamp > other->copy.stamp ? base->copy.stamp : other->copy.stamp;
    if (base->record == NULL) {
        return latest;
    }
    // An edit by a group that had missed the deletion does not bring the user back.
    if (other->record == NULL && !is_later(base, other, PART_BIRTH, NULL)) {
        return other->copy.stamp;
    }
    // A peer below level 4 returns what it was given, without the stamps.
    if (base->stamped != other->stamped && json_equal(base->record, other->record)) {
        buf_put_slice(out, (base->stamped ? base : other)->copy.record);
        return latest;
    }
    if (!put_combined(base, other, true, out)) {
        buf_put_slice(out, base->copy.record);
        return latest;
    }
    if (out->size - begin > USER_RECORD_MAX) {
        out->size = begin;
        put_combined(base, other, false, out);
    }
    return latest + 1;
}

uint64_t user_merge(struct user_copy a, struct user_copy b, struct buf *out)
{
    struct side left = side_open(a);
    struct side right = side_open(b);
    bool left_wins_ties =
        a.stamp != b.stamp ? a.stamp > b.stamp : slice_compare(a.record, b.record) > 0;
    bool left_is_base = right.record == NULL || (left.record != NULL && left_wins_ties);
    uint64_t stamp = left_is_base ? merge(&left, &right, out) : merge(&right, &left, out);
    side_close(&left);
    side_close(&right);
    return stamp;
}

void user_strip_stamps(struct buf *record)
{
    struct side side = side_open((struct user_copy){0, buf_slice(record)});
    if (side.stamped) {
        buf_clear(record);
        user_record_dump(side.record, record);
    }
    side_close(&side);
}
