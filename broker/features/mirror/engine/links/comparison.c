#include "broker/features/mirror/engine/links/comparison.h"

static void read_from(struct comparison *comparison, struct comparison_side *side)
{
    struct scan *scan = &side->scan;
    reader_seek(&scan->reader, comparison->from);
    scan->limit = comparison->to;
    scan->moved = false;
    side->sum = 0;
}

static void begin_at(struct comparison *comparison, int64_t from)
{
    comparison->from = from < comparison->end ? from : comparison->end;
    comparison->to = comparison->end - comparison->from > comparison->count_max
                         ? comparison->from + comparison->count_max
                         : comparison->end;
    read_from(comparison, &comparison->source);
    read_from(comparison, &comparison->own);
}

void comparison_open(struct comparison *comparison, struct context *context,
                     struct comparison_flows flows, struct slice topic, int32_t queue_id,
                     int64_t from, int64_t end, int64_t count_max)
{
    ASSERT(!comparison->open);
    *comparison = (struct comparison){.open = true, .end = end, .count_max = count_max};
    scan_open(&comparison->source.scan, &context->master_bulk, flows.source, topic, queue_id, 0, 0);
    scan_open(&comparison->own.scan, &context->home_bulk, flows.own, topic, queue_id, 0, 0);
    begin_at(comparison, from);
}

void comparison_close(struct comparison *comparison)
{
    scan_close(&comparison->source.scan);
    scan_close(&comparison->own.scan);
    comparison->open = false;
}

static void add_message(void *argument, const struct message *message)
{
    ((struct comparison_side *)argument)->sum += mirror_checksum(message);
}

bool comparison_step(struct comparison *comparison, struct context *context, enum copy_part part)
{
    struct comparison_side *source = &comparison->source;
    struct comparison_side *own = &comparison->own;
    for (;;) {
        source->scan.reader.gone = comparison->gone;
        enum task theirs = scan_step(&source->scan, context, part, add_message, source);
        comparison->gone = source->scan.reader.gone;
        enum task ours = scan_step(&own->scan, context, part, add_message, own);
        if (!source->scan.moved && !own->scan.moved) {
            comparison->equal = theirs == TASK_DONE && ours == TASK_DONE && source->sum == own->sum;
            return theirs == TASK_FAILED || ours == TASK_FAILED ||
                   (theirs == TASK_DONE && ours == TASK_DONE);
        }
        // Retention has deleted the start of the range on one side, so restart at that side's first
        // offset.
        comparison->own_moved |= own->scan.moved;
        begin_at(comparison, (own->scan.moved ? own : source)->scan.reader.first);
    }
}
