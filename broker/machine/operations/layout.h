/* One codec for all bodies of operations, driven by lists of fields. A body is a C struct in
 * memory, and a msgpack map or packed little-endian integers in the log. Pure; any thread. */
#ifndef BROKER_MACHINE_OPERATIONS_LAYOUT_H
#define BROKER_MACHINE_OPERATIONS_LAYOUT_H

#include "broker/machine/operation.h"

enum field_kind {
    FIELD_END, /* Of a list of fields. */
    FIELD_UNSIGNED,
    FIELD_SIGNED,
    FIELD_BOOL,
    FIELD_TEXT,    /* A struct slice of `min` to `max` bytes. */
    FIELD_BYTES,   /* `size` of them. */
    FIELD_VARIANT, /* Only in a map. */
    FIELD_ARRAY,   /* Only in a map: `head` once, then `each` for up to `max` elements. */
    FIELD_MAP,     /* Only in a packed body: its u32 size, and a map of `head`. */
    FIELD_IMPLIED, /* A bool that is true and not stored; after all that are. */
};

struct field {
    const char *name;
    enum field_kind kind;
    uint32_t at;   /* In the body's struct; for an element, that of the first. */
    uint32_t size; /* There; for an array, that of one element. */
    /* In a packed body: the bytes of an integer, or of a text's size. A text without takes the
     * rest. */
    uint8_t width;
    bool optional; /* The last of a map, and absent if it is zero. */
    bool shown;    /* See operation_shown_position(). */
    uint64_t min;  /* If both are 0, an integer may be whatever its member holds. */
    uint64_t max;
    uint32_t count_at; /* Of an array's uint32_t count. */
    const struct field *head;
    const struct field *each;
};

/* The keys of a map are 1 to n, in the order of its fields. */
enum form { FORM_MAP, FORM_PACKED };

struct layout {
    enum form form;
    size_t size; /* Of the struct. */
    const struct field *fields;
    bool (*valid)(enum operation_type type, const void *body);
};

/* Is every field within its bounds? */
bool layout_fits(const struct layout *layout, const void *body);
/* The body must fit. */
void layout_encode(const struct layout *layout, const void *body, struct buf *out);
/* False unless the bytes are exactly one body that fits. Members without a field become zero, apart
 * from unused elements. */
WARN_UNUSED bool layout_decode(const struct layout *layout, struct slice bytes, void *body);

#endif
