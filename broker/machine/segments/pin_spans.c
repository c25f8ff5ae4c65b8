#include "broker/machine/segments/pin_spans.h"

#include "broker/machine/machine.h"

#include <string.h>

static void drop(struct pin_spans *spans, uint32_t index, uint32_t count)
{
    spans->count -= count;
    memmove(&spans->at[index], &spans->at[index + count],
            (spans->count - index) * sizeof spans->at[0]);
}

/* Merges the two neighboring spans with the smallest total. A trim that falls inside a span
 * relocates all of it, so merging small spans wastes the least. */
static void merge_smallest(struct pin_spans *spans)
{
    struct pin_span *at = spans->at;
    uint32_t best = 0;
    for (uint32_t i = 1; i + 1 < spans->count; i++) {
        best = at[i].size + at[i + 1].size < at[best].size + at[best + 1].size ? i : best;
    }
    at[best].last = at[best + 1].last;
    at[best].size += at[best + 1].size;
    drop(spans, best + 1, 1);
}

void pin_spans_add(struct pin_spans *spans, uint64_t from, uint32_t size)
{
    ASSERT(from > pin_spans_last(spans) && size > 0);
    if (spans->count == 0 || pin_spans_last(spans) / SEGMENT_SIZE != from / SEGMENT_SIZE) {
        if (spans->count == PIN_SPANS_MAX) {
            merge_smallest(spans);
        }
        spans->at[spans->count++] = (struct pin_span){.first = from};
    }
    spans->at[spans->count - 1].last = from;
    spans->at[spans->count - 1].size += size;
}

const struct pin_span *pin_spans_reaching(const struct pin_spans *spans, uint64_t position)
{
    for (uint32_t i = 0; i < spans->count; i++) {
        if (spans->at[i].last >= position) {
            return &spans->at[i];
        }
    }
    return NULL;
}

bool pin_spans_remove(struct pin_spans *spans, uint64_t from, uint32_t size)
{
    const struct pin_span *span = pin_spans_reaching(spans, from);
    if (span == NULL || span->first > from) {
        return false;
    }
    uint32_t index = (uint32_t)(span - spans->at);
    ASSERT(span->size >= size);
    spans->at[index].size -= size;
    if (span->size == 0) {
        drop(spans, index, 1);
    }
    return true;
}

bool pin_spans_cut(struct pin_spans *spans, uint64_t position)
{
    const struct pin_span *kept = pin_spans_reaching(spans, position);
    uint32_t count = kept == NULL ? spans->count : (uint32_t)(kept - spans->at);
    drop(spans, 0, count);
    return count > 0;
}

uint64_t pin_spans_size(const struct pin_spans *spans)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < spans->count; i++) {
        size += spans->at[i].size;
    }
    return size;
}

uint64_t pin_spans_last(const struct pin_spans *spans)
{
    return spans->count == 0 ? 0 : spans->at[spans->count - 1].last;
}
