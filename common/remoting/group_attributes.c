#include "common/remoting/group_attributes.h"

#include "common/base/decimal.h"

static bool is_between(struct slice value, int64_t low, int64_t high)
{
    int64_t number;
    return value.size <= DECIMAL_SIZE_MAX && decimal_parse(value, &number) && number >= low &&
           number <= high;
}

static bool is_percentage(struct slice value)
{
    return is_between(value, 0, 100);
}

static const struct {
    const char *key;
    bool (*valid)(struct slice value);
    const char *rule;
} known[] = {
    {GROUP_PRIORITY_FACTOR, is_percentage, "priority.factor is 0 to 100"},
};
enum { KNOWN_COUNT = sizeof known / sizeof known[0] };

const char *group_attributes_parse(const struct text_pair *pairs, size_t count, struct buf *changes)
{
    bool seen[KNOWN_COUNT] = {0};
    for (size_t i = 0; i < count; i++) {
        struct slice key = pairs[i].name;
        bool removes = slice_starts_with(key, "-");
        key = slice_from(key, removes || slice_starts_with(key, "+"));
        size_t at = 0;
        while (at < KNOWN_COUNT && !slice_equals_text(key, known[at].key)) {
            at++;
        }
        if (at == KNOWN_COUNT) {
            return "the only attribute of a consumer group is priority.factor";
        }
        if (seen[at]) {
            return "an attribute is named twice";
        }
        if (!removes && !known[at].valid(pairs[i].value)) {
            return known[at].rule;
        }
        seen[at] = true;
        buf_printf(changes, "%s%s=", i == 0 ? "" : ",", known[at].key);
        if (!removes) {
            buf_put_slice(changes, pairs[i].value);
        }
    }
    return NULL;
}

static bool next_item(struct slice *rest, struct text_pair *item)
{
    if (rest->size == 0) {
        return false;
    }
    const uint8_t *comma = memchr(rest->data, ',', rest->size);
    size_t size = comma == NULL ? rest->size : (size_t)(comma - rest->data);
    const uint8_t *equals = memchr(rest->data, '=', size);
    item->name = slice_of(rest->data, equals == NULL ? size : (size_t)(equals - rest->data));
    item->value = slice_from(slice_of(rest->data, size), item->name.size + (equals != NULL));
    *rest = slice_from(*rest, size + (comma != NULL));
    return true;
}

void group_attributes_change(struct slice kept, struct slice changes, struct buf *out)
{
    size_t begin = out->size;
    for (struct slice last = slice_text("");;) {
        // The lowest key above the last one. Of equal keys, the later item counts.
        struct text_pair lowest = {0};
        struct slice texts[] = {kept, changes};
        for (size_t i = 0; i < 2; i++) {
            for (struct text_pair item; next_item(&texts[i], &item);) {
                if (slice_compare(item.name, last) > 0 &&
                    (lowest.name.size == 0 || slice_compare(item.name, lowest.name) <= 0)) {
                    lowest = item;
                }
            }
        }
        if (lowest.name.size == 0) {
            return;
        }
        if (lowest.value.size > 0) {
            buf_put_text(out, out->size == begin ? "" : ",");
            buf_put_slice(out, lowest.name);
            buf_put_u8(out, '=');
            buf_put_slice(out, lowest.value);
        }
        last = lowest.name;
    }
}

struct slice group_attribute(struct slice kept, const char *key)
{
    for (struct text_pair item; next_item(&kept, &item);) {
        if (slice_equals_text(item.name, key)) {
            return item.value;
        }
    }
    return slice_text("");
}

int64_t group_attribute_number(struct slice kept, const char *key, int64_t otherwise)
{
    int64_t number;
    return decimal_parse(group_attribute(kept, key), &number) ? number : otherwise;
}

const struct text_pair *group_attributes_list(struct slice kept, struct arena *arena, size_t *count)
{
    struct text_pair item;
    *count = 0;
    for (struct slice rest = kept; next_item(&rest, &item);) {
        *count += 1;
    }
    struct text_pair *pairs = *count == 0 ? NULL : arena_array(arena, *count, sizeof *pairs);
    for (size_t i = 0; i < *count; i++) {
        (void)next_item(&kept, &pairs[i]);
    }
    return pairs;
}
