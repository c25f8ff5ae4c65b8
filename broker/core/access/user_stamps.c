#include "broker/core/access/user_stamps.h"

#include "broker/core/access/user_record.h"
#include "broker/machine/users.h"
#include "common/remoting/body_json.h"

const char *user_field_name(size_t index)
{
    static const char *const names[USER_FIELDS] = {"password", "userType", "userStatus"};
    return names[index];
}

static uint64_t later(uint64_t stamp, const json_t *other)
{
    json_int_t value = json_integer_value(other);
    return value > 0 && (uint64_t)value > stamp ? (uint64_t)value : stamp;
}

json_t *user_stamps_take(json_t *record, uint64_t item_stamp)
{
    json_t *stamps = json_object_get(record, USER_STAMPS);
    stamps = json_is_object(stamps) ? json_incref(stamps)
                                    : json_pack("{s:I}", PART_ALL, (json_int_t)item_stamp);
    json_object_del(record, USER_STAMPS);
    return stamps;
}

void user_stamps_dump(json_t *record, json_t *stamps, struct buf *out)
{
    size_t begin = out->size;
    uint64_t all = user_stamp_of(stamps, PART_ALL, NULL);
    json_t *kept = json_pack("{s:I}", PART_ALL, (json_int_t)all);
    for (void *at = json_object_iter(stamps); at != NULL; at = json_object_iter_next(stamps, at)) {
        if (later(all, json_object_iter_value(at)) > all) {
            json_object_set(kept, json_object_iter_key(at), json_object_iter_value(at));
        }
    }
    json_object_set_new(record, USER_STAMPS, kept);
    user_record_dump(record, out);
    json_object_del(record, USER_STAMPS);
    if (out->size - begin > USER_RECORD_MAX) {
        out->size = begin;
        user_record_dump(record, out);
    }
}

static const char *key_of(const char *part, const json_t *resource, struct buf *key)
{
    buf_put_text(key, part);
    if (resource != NULL) {
        buf_put_u8(key, ' ');
        buf_put_slice(key, json_as_text(resource));
    }
    return buf_text(key);
}

uint64_t user_stamp_of(const json_t *stamps, const char *part, const json_t *resource)
{
    struct buf key = {0};
    uint64_t stamp = later(0, json_object_get(stamps, key_of(part, resource, &key)));
    buf_close(&key);
    return later(later(stamp, json_object_get(stamps, part)), json_object_get(stamps, PART_ALL));
}

void user_stamp_raise(json_t *stamps, const char *part, const json_t *resource, uint64_t stamp)
{
    struct buf key = {0};
    if (stamp > user_stamp_of(stamps, part, resource)) {
        json_object_set_new(stamps, key_of(part, resource, &key), json_integer((json_int_t)stamp));
    }
    buf_close(&key);
}

void user_stamps_raise_present(json_t *stamps, const json_t *record, uint64_t stamp)
{
    for (size_t i = 0; i < USER_FIELDS; i++) {
        if (json_object_get(record, user_field_name(i)) != NULL) {
            user_stamp_raise(stamps, user_field_name(i), NULL, stamp);
        }
    }
    for (struct user_entry at = {0}; user_record_next(record, &at);) {
        user_stamp_raise(stamps, at.type, at.resource, stamp);
    }
}

uint64_t user_stamps_latest(json_t *stamps)
{
    uint64_t latest = 0;
    for (void *at = json_object_iter(stamps); at != NULL; at = json_object_iter_next(stamps, at)) {
        latest = later(latest, json_object_iter_value(at));
    }
    return latest;
}
