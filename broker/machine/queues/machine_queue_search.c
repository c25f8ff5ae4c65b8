/* Offsets by time and by position: a queue's index rises in both. */
#include "broker/machine/machine_internal.h"

enum { BISECTIONS_FIRST = 4, GUESSES_MAX = 16 };

/* The offset in [low, high) with the most trailing zero bits. Unlike the middle it stays the same
 * while the queue grows, so a search that waited for the store probes the same entries again. */
static int64_t probe_of(int64_t low, int64_t high)
{
    int64_t probe = high - 1;
    while (probe > low && (probe & (probe - 1)) >= low) {
        probe &= probe - 1;
    }
    return probe;
}

/* Narrows [*low, *high) by the run at `middle`. STATUS_NOT_FOUND: the bound lies inside that run,
 * so its block must be read. */
static enum status narrow_by_run(const struct machine *machine, const struct queue *queue,
                                 bool by_time, uint64_t bound, int64_t middle, int64_t *low,
                                 int64_t *high)
{
    struct pack_run run;
    enum status status = machine_run_find(machine, queue, middle, &run);
    // A gap counts as the message behind it, or as the end of the history.
    while (status == STATUS_OK && run.pack_id == 0 && pack_run_end(&run) < *high &&
           pack_run_end(&run) < queue_packed_end(queue)) {
        status = machine_run_find(machine, queue, pack_run_end(&run), &run);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (run.pack_id == 0 || (by_time ? run.first_ms : run.first_position) >= bound) {
        *high = run.first < *low ? *low : run.first < middle ? run.first : middle;
    } else if ((by_time ? run.last_ms : run.last_position) < bound) {
        *low = pack_run_end(&run) < *high ? pack_run_end(&run) : *high;
    } else if (run.first > middle) {
        *low = run.first;
    } else {
        return STATUS_NOT_FOUND;
    }
    return STATUS_OK;
}

/* How far the entries on either side of the searched range are from the bound; 0: not read yet. */
struct distances {
    uint64_t of[2]; /* Below, above. */
    int last;       /* The side that the last probe moved. */
    unsigned probes;
    unsigned guesses;
};

/* Each probe of a long queue can cost a read of the store. The first ones bisect, because those
 * entries are the same for all searches and stay cached. Within the range that they leave,
 * positions and times rise about evenly, so this interpolates. It bisects if that has not helped.
 */
static int64_t next_probe(struct distances *known, int64_t low, int64_t high)
{
    if (known->probes++ < BISECTIONS_FIRST || known->of[0] == 0 || known->of[1] == 0 ||
        known->guesses++ >= GUESSES_MAX) {
        return probe_of(low, high);
    }
    unsigned _BitInt(128) scaled = (unsigned _BitInt(128))(high - low) * known->of[0];
    return low + (int64_t)(scaled / ((unsigned _BitInt(128))known->of[0] + known->of[1]));
}

/* The Illinois rule: a side that stays put counts for half, or the other would only creep. */
static void note_distance(struct distances *known, int side, uint64_t distance)
{
    if (side == known->last && known->guesses > 0) {
        known->of[!side] -= known->of[!side] / 2;
    }
    known->of[side] = distance;
    known->last = side;
}

/* The first offset whose entry is not below `bound` by position (or by store time). */
static enum status lower_bound(struct machine *machine, const struct queue *queue, bool by_time,
                               uint64_t bound, int64_t *offset)
{
    int64_t low = queue->offset_first;
    int64_t high = queue->offset_next;
    int64_t local = queue_local_first(queue);
    struct distances known = {};
    while (low < high) {
        // The log first: a search that ends there needs no history.
        int64_t middle = low >= local   ? next_probe(&known, low, high)
                         : local < high ? local
                                        : probe_of(low, high);
        struct index_entry entry;
        uint32_t count;
        enum status status =
            middle < local ? narrow_by_run(machine, queue, by_time, bound, middle, &low, &high)
                           : STATUS_NOT_FOUND;
        if (status == STATUS_OK) {
            continue;
        }
        if (status == STATUS_NOT_FOUND) {
            status = machine_queue_read(machine, queue, middle, 1, &entry, &count);
        }
        if (status != STATUS_OK) {
            return status;
        }
        uint64_t value = by_time ? entry.store_time_ms : entry.position;
        if (value < bound) {
            low = middle + 1;
            note_distance(&known, 0, bound - value);
        } else {
            high = middle;
            note_distance(&known, 1, value - bound + 1);
        }
    }
    *offset = low;
    return STATUS_OK;
}

enum status machine_queue_find_time(struct machine *machine, const struct queue *queue,
                                    uint64_t time_ms, bool upper, int64_t *offset)
{
    if (!upper) {
        return lower_bound(machine, queue, true, time_ms, offset);
    }
    if (time_ms == UINT64_MAX) {
        *offset = queue->offset_next;
    } else {
        enum status status = lower_bound(machine, queue, true, time_ms + 1, offset);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (*offset > queue->offset_first) {
        *offset -= 1;
    }
    return STATUS_OK;
}

enum status machine_queue_find_position(struct machine *machine, const struct queue *queue,
                                        uint64_t position, int64_t *offset,
                                        struct index_entry *entry)
{
    enum status status = lower_bound(machine, queue, false, position, offset);
    if (status != STATUS_OK) {
        return status;
    }
    uint32_t count;
    status = machine_queue_read(machine, queue, *offset, 1, entry, &count);
    if (status != STATUS_OK) {
        return status;
    }
    return count == 1 && entry->position == position && !index_entry_is_gap(entry)
               ? STATUS_OK
               : STATUS_NOT_FOUND;
}
