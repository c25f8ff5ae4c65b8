#include "common/remoting/attributes/reserve_time.h"

#include "common/base/decimal.h"

#include <inttypes.h>
#include <stdio.h>

#define HOUR_MS (UINT64_C(3600) * 1000)
#define LIMIT_MS (HOUR_MS * 24 * 365 * 100)
#define MARK_MEMBER "\"" TOPIC_RESERVE_EXTEND_ONLY "\":\"true\""

static const struct {
    const char *name;
    uint64_t ms;
} units[] = {{"d", 24 * HOUR_MS}, {"h", HOUR_MS}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
enum { UNIT_COUNT = sizeof units / sizeof units[0] };

bool reserve_time_parse(struct slice text, uint64_t *ms)
{
    if (slice_equals_text(text, "unlimited")) {
        *ms = RESERVE_UNLIMITED;
        return true;
    }
    size_t digits = text.size;
    while (digits > 0 && text.data[digits - 1] >= 'a') {
        digits--;
    }
    bool plain = digits == text.size;
    uint64_t unit_ms = plain ? HOUR_MS : 0;
    for (size_t i = 0; !plain && i < UNIT_COUNT; i++) {
        unit_ms =
            slice_equals_text(slice_from(text, digits), units[i].name) ? units[i].ms : unit_ms;
    }
    int64_t number;
    // Reject 0 with a unit: it would look like "keep nothing", but mean the default.
    if (unit_ms == 0 || !decimal_parse(slice_of(text.data, digits), &number) ||
        number < (plain ? -1 : 1)) {
        return false;
    }
    if (number <= 0) {
        *ms = RESERVE_DEFAULT;
    } else {
        *ms =
            (uint64_t)number >= LIMIT_MS / unit_ms ? RESERVE_UNLIMITED : (uint64_t)number * unit_ms;
    }
    return true;
}

void reserve_time_describe(uint64_t ms, char text[RESERVE_TEXT_SIZE])
{
    if (ms == RESERVE_DEFAULT || ms == RESERVE_UNLIMITED) {
        snprintf(text, RESERVE_TEXT_SIZE, "%s", ms == RESERVE_DEFAULT ? "default" : "unlimited");
        return;
    }
    size_t unit = 0;
    while (ms % units[unit].ms != 0) {
        unit++;
    }
    snprintf(text, RESERVE_TEXT_SIZE, "%" PRIu64 "%s", ms / units[unit].ms, units[unit].name);
}

void reserve_time_format(uint64_t ms, char text[RESERVE_TEXT_SIZE])
{
    if (ms == RESERVE_DEFAULT) {
        snprintf(text, RESERVE_TEXT_SIZE, "-1");
    } else if (ms == RESERVE_UNLIMITED || ms % HOUR_MS == 0) {
        snprintf(text, RESERVE_TEXT_SIZE, "%" PRIu64, (ms < LIMIT_MS ? ms : LIMIT_MS) / HOUR_MS);
    } else {
        reserve_time_describe(ms, text);
    }
}

uint64_t reserve_time_of(struct slice attributes)
{
    // A plain search is safe: quotes within JSON values are escaped, so this matches only the
    // member.
    static const char member[] = "\"" TOPIC_RESERVE_TIME "\":\"";
    const uint8_t *at = attributes.size == 0
                            ? NULL
                            : memmem(attributes.data, attributes.size, member, sizeof member - 1);
    if (at == NULL) {
        return RESERVE_DEFAULT;
    }
    struct slice rest = slice_from(attributes, (size_t)(at - attributes.data) + sizeof member - 1);
    const uint8_t *end = memchr(rest.data, '"', rest.size);
    uint64_t ms;
    return end != NULL && reserve_time_parse(slice_of(rest.data, (size_t)(end - rest.data)), &ms)
               ? ms
               : RESERVE_DEFAULT;
}

static bool is_marked(struct slice attributes)
{
    return memmem(attributes.data, attributes.size, MARK_MEMBER, sizeof MARK_MEMBER - 1) != NULL;
}

uint64_t reserve_time_in_effect(struct slice attributes, uint64_t default_ms)
{
    uint64_t ms = reserve_time_of(attributes);
    bool shortens = ms != RESERVE_DEFAULT && (default_ms == 0 || ms <= default_ms);
    return shortens && is_marked(attributes) ? RESERVE_DEFAULT : ms;
}

bool reserve_time_mark(struct slice attributes, struct buf *out)
{
    if (reserve_time_of(attributes) == RESERVE_DEFAULT || is_marked(attributes)) {
        return false;
    }
    buf_put(out, attributes.data, attributes.size - 1); // Without the closing brace.
    buf_put_text(out, "," MARK_MEMBER "}");
    return true;
}
