/* A summary of one segment's pins, of a fixed size, so that retention plans without reading them.
 *
 * A pin is known by `from`, the position of the operation that made its message visible. A span
 * sums the pins of a range of these positions. Spans rise and do not overlap, and each begins as
 * the pins that one segment of the log has made. Sizes are bytes. Pure. */
#ifndef BROKER_MACHINE_SEGMENTS_PIN_SPANS_H
#define BROKER_MACHINE_SEGMENTS_PIN_SPANS_H

#include "common/base/limits.h"

#include <stdbool.h>
#include <stdint.h>

enum { PIN_SPANS_MAX = LIMITS_PICK(8, 3) };

struct pin_span {
    uint64_t first; /* No pin's `from` is lower, */
    uint64_t last;  /* or higher. */
    uint64_t size;  /* Never 0. */
};

struct pin_spans {
    uint32_t count;
    struct pin_span at[PIN_SPANS_MAX];
};

/* `from` is higher than any before. When no span is free, the two smallest neighbours merge. */
void pin_spans_add(struct pin_spans *spans, uint64_t from, uint32_t size);
/* False if no span has it: pin_spans_cut() has dropped it. */
bool pin_spans_remove(struct pin_spans *spans, uint64_t from, uint32_t size);
/* The first span that may have a pin at or beyond `position`; NULL if there is none. */
const struct pin_span *pin_spans_reaching(const struct pin_spans *spans, uint64_t position);
/* Drops the spans that end below `position`. Returns whether there were any. */
bool pin_spans_cut(struct pin_spans *spans, uint64_t position);
uint64_t pin_spans_size(const struct pin_spans *spans);
/* 0 if there is no pin. */
uint64_t pin_spans_last(const struct pin_spans *spans);

#endif
