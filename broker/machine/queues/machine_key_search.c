/* Searches the key index (machine_key.c), newest entries first. A search reads the entries in
 * memory, and then the rows of one hash bucket in each partition (a "stretch"). A row is either a
 * "run" of entries or the filter of a page (key_filter.h). */
#include "broker/machine/machine_internal.h"
#include "broker/machine/queues/key_rows.h"

enum {
    /* The most rows that one step of a search reads from the store. That takes about a millisecond
     * if they are cached. */
    STEP_RUNS_MAX = LIMITS_PICK(1024, 4),
    /* The cost of seeking to a bucket in another partition, counted in rows. */
    STRETCH_RUNS = LIMITS_PICK(16, 1),
    PAGE_RUNS = LIMITS_PICK(16, 1), /* The cost of reading one page, counted in rows. */
};

/* Walks the rows of one key family in the search's current bucket and partition. */
struct row_cursor {
    enum key_family family;
    /* Of the partitions still to be searched, those with this number or a higher one have no row of
     * this family. */
    uint32_t stretches;
    struct kv_iterator *iterator;
    bool at_row;
    uint16_t bucket; /* Of the row that was read last, in partition `stretches` - 1. */
    uint64_t time_ms;
    uint64_t applied;
    struct slice value;
};

/* The state of one call of machine_key_search_run(). */
struct step {
    struct machine *machine;
    struct key_search *search;
    struct row_cursor runs;
    struct row_cursor filters;
    uint32_t left; /* How many more rows this step may read. */
    bool more;     /* False once no older entry can match the search. */
};

static bool search_run(struct key_search *search, const struct key_run *run);

void machine_key_search_begin(const struct machine *machine, struct slice topic_name,
                              struct slice key, struct key_search *search)
{
    bool known = search->deleted_topic_too || topic_find(machine, topic_name) != NULL;
    search->count = 0;
    search->phase = !known || key.size == 0 ? KEY_SEARCH_DONE : KEY_SEARCH_MEMORY;
    search->hash = known ? message_key_hash(map_hash(topic_name), key) : 0;
    search->stretch = stretch_of(machine_segment_newest(machine) * SEGMENT_SIZE);
    search->next_time_ms = UINT64_MAX;
    search->next_applied = UINT64_MAX;
}

/* The first call searches the entries in memory, and notes which checkpoints those cover. Rows that
 * reach the store later can then be skipped there. */
bool machine_key_search_prepare(const struct machine *machine, struct key_search *search)
{
    search->cut_position = machine->meta.cut_position;
    uint64_t refill_end = machine_backup_progress(machine).refill_end;
    uint64_t import_end = mirror_standing(machine).import_end;
    search->import_end = refill_end > import_end ? refill_end : import_end;
    if (search->phase == KEY_SEARCH_MEMORY) {
        search->unstored_index = keys_unstored_index(machine);
        bool more = search_run(search, &machine->keys) && search_run(search, &machine->keys_frozen);
        search->phase = more ? KEY_SEARCH_STORE : KEY_SEARCH_DONE;
    }
    return search->phase == KEY_SEARCH_STORE;
}

enum status machine_key_search(struct machine *machine, struct key_search *search)
{
    return machine_key_search_prepare(machine, search) ? machine_key_search_run(machine, search)
                                                       : STATUS_OK;
}

/* Adds the entry to the results if it matches. Entries must come newest first. Returns false once
 * no older entry can match. */
static bool search_add(struct key_search *search, const struct key_entry *entry)
{
    if (entry->position < search->cut_position || search->count == search->max) {
        return false;
    }
    if (entry->store_time_ms < search->begin_ms) {
        return entry->position < search->import_end;
    }
    if (entry->hash == search->hash && entry->store_time_ms <= search->end_ms &&
        (search->below == 0 || entry->position < search->below) &&
        (search->body_position == 0 || search->body_position == entry->body_position ||
         search->first_position == entry->body_position)) {
        search->entries[search->count++] = (struct index_entry){
            .position = entry->position,
            .body_position = entry->body_position,
            .size = entry->size,
            .crc = entry->crc,
            .store_time_ms = entry->store_time_ms,
        };
    }
    return true;
}

static bool search_run(struct key_search *search, const struct key_run *run)
{
    for (size_t i = run->count; i-- > 0;) {
        if (!search_add(search, &run->entries[i])) {
            return false;
        }
    }
    return true;
}

static bool search_row(struct key_search *search, struct slice value)
{
    for (size_t i = value.size / KEY_ENTRY_SIZE; i-- > 0;) {
        struct key_entry entry;
        key_entry_decode(value.data + i * KEY_ENTRY_SIZE, &entry);
        if (!search_add(search, &entry)) {
            return false;
        }
    }
    return true;
}

static void step_spend(struct step *step, uint32_t runs)
{
    step->left -= runs < step->left ? runs : step->left;
}

/* Advances the cursor. The first row beyond the bucket also shows which partitions are empty, so a
 * key family that is not in use costs almost nothing. */
static enum status cursor_next(struct step *step, struct row_cursor *cursor)
{
    const struct key_search *search = step->search;
    struct slice key;
    uint32_t stretch;
    cursor->at_row = false;
    if (!kv_iterator_next(cursor->iterator, &key, &cursor->value)) {
        cursor->stretches = 0;
        return STATUS_OK;
    }
    if (!key_run_parse(key, &stretch, &cursor->bucket, &cursor->time_ms, &cursor->applied)) {
        return machine_note_damage(step->machine);
    }
    cursor->stretches = stretch + 1;
    cursor->at_row =
        stretch == search->stretch && cursor->bucket == bucket_of(cursor->family, search->hash);
    return STATUS_OK;
}

/* Moves to the bucket in the search's partition. One iterator serves all partitions, because making
 * one costs as much as a seek. */
static enum status cursor_open(struct step *step, struct row_cursor *cursor)
{
    const struct key_search *search = step->search;
    uint16_t bucket = bucket_of(cursor->family, search->hash);
    bool arrived = search->stretch + 1 == cursor->stretches && cursor->bucket >= bucket;
    cursor->at_row = arrived && cursor->bucket == bucket;
    if (arrived || search->stretch >= cursor->stretches) {
        return STATUS_OK;
    }
    struct key from = key_row(cursor->family, search->stretch, bucket, search->next_time_ms,
                              search->next_applied);
    if (cursor->iterator == NULL) {
        struct key to = key_row(cursor->family, stretch_of(search->cut_position), UINT16_MAX, 0, 0);
        cursor->iterator = kv_iterate(step->machine->kv, key_slice(&from), key_slice(&to));
    } else {
        kv_iterator_skip(cursor->iterator, key_slice(&from));
    }
    return cursor_next(step, cursor);
}

/* Closes the cursor. Returns `status`, or the iterator's error if it had one. */
static enum status cursor_close(struct row_cursor *cursor, enum status status)
{
    enum status closed = cursor->iterator == NULL ? STATUS_OK : kv_iterator_close(cursor->iterator);
    return closed == STATUS_OK || status == STATUS_CORRUPT ? status : closed;
}

static enum status search_page(struct step *step, const struct key_filter *filter,
                               const struct index_page *page)
{
    struct buf entries = {};
    enum status status = index_page_get(step->machine->kv, page, &entries);
    if (status == STATUS_OK && key_filter_describes(filter, buf_slice(&entries))) {
        step->more = search_row(step->search, buf_slice(&entries));
    } else if (status == STATUS_NOT_FOUND && index_page_is_retired(step->machine->kv, page)) {
        step->more = false; // Retention has dropped the page since this step began.
        status = STATUS_OK;
    } else if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = machine_note_damage(step->machine);
    }
    buf_close(&entries);
    step_spend(step, PAGE_RUNS);
    return status;
}

static enum status search_filter(struct step *step, const struct row_cursor *cursor)
{
    const struct key_search *search = step->search;
    struct key_filter filter;
    if (!key_filter_decode(cursor->value, &filter)) {
        return machine_note_damage(step->machine);
    }
    step->more = filter.segment >= search->cut_position / SEGMENT_SIZE;
    if (!step->more || filter.earliest_ms > search->end_ms ||
        !key_filter_admits(&filter, search->hash)) {
        return STATUS_OK;
    }
    struct index_page page =
        key_page(filter.segment, cursor->applied, bucket_of(KEY_FILTER, search->hash));
    return search_page(step, &filter, &page);
}

static enum status search_at(struct step *step, const struct row_cursor *cursor)
{
    struct key_search *search = step->search;
    // No entry is newer than its row, so a row from before begin_ms ends the search. Rows from
    // unstored_index on are skipped, because their entries were searched in memory.
    step->more = cursor->time_ms >= search->begin_ms;
    if (!step->more || cursor->applied >= search->unstored_index) {
        return STATUS_OK;
    }
    if (cursor->family == KEY_FILTER) {
        return search_filter(step, cursor);
    }
    if (cursor->value.size % KEY_ENTRY_SIZE != 0) {
        return machine_note_damage(step->machine);
    }
    step->more = search_row(search, cursor->value);
    return STATUS_OK;
}

/* Returns the cursor whose current row is newer, or NULL at the end of the partition. */
static struct row_cursor *cursor_newer(struct step *step)
{
    if (step->runs.at_row && step->filters.at_row) {
        return step->runs.applied > step->filters.applied ? &step->runs : &step->filters;
    }
    return step->runs.at_row ? &step->runs : step->filters.at_row ? &step->filters : NULL;
}

/* Searches the bucket's rows in the current partition, from where the search stopped. Returns
 * STATUS_PENDING if the step's budget runs out first. */
static enum status search_rows(struct step *step)
{
    struct key_search *search = step->search;
    enum status status = cursor_open(step, &step->runs);
    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_open(step, &step->filters);
    for (struct row_cursor *cursor;
         status == STATUS_OK && step->more && (cursor = cursor_newer(step)) != NULL;) {
        if (step->left == 0) {
            search->next_time_ms = cursor->time_ms;
            search->next_applied = cursor->applied;
            return STATUS_PENDING;
        }
        step_spend(step, 1);
        status = search_at(step, cursor);
        step->more &= search->count < search->max;
        if (status != STATUS_OK || !step->more) {
            return status;
        }
        status = cursor_next(step, cursor);
    }
    return status;
}

/* Runs one bounded step of the search in the store. Returns STATUS_PENDING if more steps are
 * needed. */
enum status machine_key_search_run(struct machine *machine, struct key_search *search)
{
    struct step step = {
        .machine = machine,
        .search = search,
        .runs = {.family = KEY_RUN, .stretches = UINT32_MAX},
        .filters = {.family = KEY_FILTER, .stretches = UINT32_MAX},
        .left = STEP_RUNS_MAX,
        .more = true,
    };
    uint32_t oldest = stretch_of(search->cut_position);
    enum status status = STATUS_OK;
    // Check the partition first, because a CUT since the last step may have deleted it.
    while (search->stretch >= oldest && (status = search_rows(&step)) == STATUS_OK && step.more &&
           search->stretch > oldest) {
        search->stretch--;
        search->next_time_ms = search->next_applied = UINT64_MAX;
        if (step.left < STRETCH_RUNS) {
            status = STATUS_PENDING;
            break;
        }
        step_spend(&step, STRETCH_RUNS);
    }
    status = cursor_close(&step.filters, cursor_close(&step.runs, status));
    search->phase = status == STATUS_PENDING ? KEY_SEARCH_STORE : KEY_SEARCH_DONE;
    return status;
}
