/* Returns the state of the message at `position` of a lite topic for one consumer group: "gone",
 * "passed", "acknowledged" or "ahead". Fills in `progress` if the message is in delivery. */
#include "broker/core/hooks.h"
#include "broker/features/lite/state/lite_state.h"

static const char *find_state(const struct machine *machine, struct lite_place place,
                              struct slice group, uint64_t position, struct lite_progress *progress)
{
    struct lite_queue queue;
    struct lite_cursor cursor;
    struct lite_entry entries[LITE_WINDOW];
    if (lite_cursor_read(machine, place, group, &queue, &cursor) != STATUS_OK ||
        queue.first == queue.next || queue.first_position > position) {
        return "gone";
    }
    if (cursor.offset >= queue.next) {
        return "passed";
    }
    uint32_t count = cursor.count > 0 ? cursor.count : 1;
    if (lite_entries_read(machine, place, cursor.offset, count, entries) != STATUS_OK) {
        return "gone";
    }
    for (uint32_t i = 0; i < cursor.count; i++) {
        const struct lite_slot *slot = &cursor.slots[i];
        if (entries[i].entry.position != position) {
            continue;
        }
        if (slot->state == LITE_SLOT_ACKED) {
            return "acknowledged";
        }
        progress->popped = true;
        progress->deliveries = slot->deliveries;
        progress->pop_ms = slot->pop_ms;
        progress->due_ms = slot->due_ms;
    }
    return entries[0].entry.position > position ? "passed" : "ahead";
}

struct lite_progress lite_progress_of(const struct machine *machine, struct slice parent,
                                      struct slice name, struct slice group, uint64_t position)
{
    const struct lite_place place = {parent, name};
    struct lite_progress progress = {.connected = lite_owner(machine, place, group) != NULL};
    progress.state = find_state(machine, place, group, position, &progress);
    return progress;
}
