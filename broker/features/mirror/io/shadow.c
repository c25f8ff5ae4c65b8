#include "broker/features/mirror/io/shadow.h"

#include "broker/features/mirror/mirror.h"
#include "broker/features/mirror/state/mirror_state.h"
#include "broker/host/storage/tree.h"

#include <stdio.h>

/* Flushing the copy's state this often bounds the replay after a crash. */
enum { FLUSH_PERIOD_MS = 30000 };

struct path {
    char text[GROUP_PATH_SIZE];
};

static struct path path_of(const char *directory, const char *name)
{
    struct path path;
    int size = snprintf(path.text, sizeof path.text, "%s/%s", directory, name);
    ASSERT(size > 0 && size < GROUP_PATH_SIZE);
    return path;
}

static bool exists(const struct shadow *shadow, const char *name)
{
    return tree_exists(path_of(shadow->directory, name).text);
}

static enum status on_disk(struct shadow *shadow, enum status status)
{
    return status == STATUS_OK
               ? status
               : object_fail(&shadow->place.call, status, "cannot change %.200s: %s",
                             shadow->directory, status_text(status));
}

static enum status mark(struct shadow *shadow, const char *name)
{
    return on_disk(shadow, tree_make(path_of(shadow->directory, name).text));
}

static enum status replace(const char *directory, const char *from, const char *to)
{
    enum status status = tree_remove(path_of(directory, to).text);
    if (status != STATUS_OK) {
        return status;
    }
    return tree_rename(path_of(directory, from).text, path_of(directory, to).text);
}

/* --- Opening ------------------------------------------------------------------------------ */

static void close_seed(struct shadow *shadow)
{
    store_sink_close(&shadow->sink);
    log_copy_close(&shadow->seed);
}

static void close_held(struct shadow *shadow)
{
    image_slots_expire(shadow->images, UINT64_MAX);
    log_copy_close(&shadow->held);
    shadow->stage = COPY_NONE;
}

void shadow_close(struct shadow *shadow)
{
    close_held(shadow);
    close_seed(shadow);
    shadow->open = false;
}

enum status shadow_drop_seed(struct shadow *shadow)
{
    close_seed(shadow);
    return on_disk(shadow, tree_remove(path_of(shadow->directory, "standby-seed").text));
}

/* Closes the complete copy after an error. A corrupt copy is also quarantined, so that another
 * member or the source supplies a new one. */
static enum status fail_held(struct shadow *shadow, enum status status)
{
    shadow_close(shadow);
    if (status == STATUS_CORRUPT &&
        replace(shadow->directory, "standby", "standby-damaged") == STATUS_OK) {
        log_error(shadow->place.log.log, "set a corrupt copy of the source aside",
                  "directory=%s/standby-damaged; %s", shadow->directory, shadow->place.call.error);
    }
    return status;
}

/* Handles the result of an operation on the complete copy. Rejected input leaves the copy open. */
static enum status after_held(struct shadow *shadow, enum status status)
{
    if (status == STATUS_OK || status == STATUS_MALFORMED || status == STATUS_NOT_SUPPORTED) {
        return status;
    }
    return fail_held(shadow, status);
}

static enum status after_seed(struct shadow *shadow, enum status status)
{
    if (status == STATUS_CORRUPT || status == STATUS_MALFORMED) {
        enum status dropped = shadow_drop_seed(shadow);
        return dropped == STATUS_OK ? status : dropped;
    }
    if (status != STATUS_OK) {
        shadow_close(shadow);
    }
    return status;
}

static enum status open_held(struct shadow *shadow)
{
    struct log_copy *held = &shadow->held;
    bool ending = exists(shadow, "standby/ending");
    enum status status =
        log_copy_open(held, &shadow->place, path_of(shadow->directory, "standby").text);
    if (status != STATUS_OK) {
        return status;
    }
    status = log_copy_open_state(held);
    if (status != STATUS_OK) {
        return status;
    }
    if (ending && !replica_import_is_finished(held->log)) {
        shadow->stage = COPY_ENDING;
        return STATUS_OK;
    }
    shadow->stage = ending ? COPY_READY : COPY_HELD;
    status = log_copy_apply(held);
    if (status != STATUS_OK || !ending) {
        return status;
    }
    status = restored_state_flush(&held->state);
    if (status != STATUS_OK) {
        return status;
    }
    return mark(shadow, "standby/complete");
}

static enum status open_seed(struct shadow *shadow)
{
    return after_seed(shadow, log_copy_open(&shadow->seed, &shadow->place,
                                            path_of(shadow->directory, "standby-seed").text));
}

enum status shadow_open(struct shadow *shadow)
{
    if (shadow->open) {
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    if (exists(shadow, "standby-seed/whole")) {
        ASSERT(shadow->held.log == NULL && shadow->seed.log == NULL);
        status = on_disk(shadow, replace(shadow->directory, "standby-seed", "standby"));
    }
    if (status == STATUS_OK && exists(shadow, "standby")) {
        status = after_held(shadow, open_held(shadow));
    }
    if (status == STATUS_OK && exists(shadow, "standby-seed")) {
        status = open_seed(shadow);
    }
    if (status != STATUS_OK) {
        shadow_close(shadow);
    }
    shadow->open = status == STATUS_OK;
    return status;
}

void shadow_describe(const struct shadow *shadow, struct copy_state *state)
{
    const struct machine *machine = shadow->held.state.machine;
    struct machine_counters counters;
    state->stage = shadow->stage;
    state->seed = shadow->seed.head;
    state->loaded = shadow->seed.state.machine != NULL;
    if (shadow->stage == COPY_NONE || shadow->stage == COPY_ENDING) {
        return;
    }
    machine_counters(machine, &counters);
    state->head = shadow->held.head;
    state->stored = counters.messages + counters.halves + counters.delayed;
    state->halves = counters.pending + counters.expired;
    state->delays = counters.delayed_waiting;
    state->topics = machine_topics(machine)->count;
    state->clock_ms = machine_clock_ms(machine);
    state->fenced = machine_mirror(machine)->fence == FENCE_FENCED;
}

/* --- Following ---------------------------------------------------------------------------- */

static enum status out_of_step(struct shadow *shadow)
{
    return object_fail(&shadow->place.call, STATUS_STALE, "the copy is in another state");
}

enum status shadow_read(struct shadow *shadow, const struct standby_call *call,
                        struct log_piece *piece, struct buf *frames)
{
    return shadow->stage == COPY_HELD || shadow->stage == COPY_READY
               ? after_held(shadow, log_copy_read(&shadow->held, call, piece, frames))
               : out_of_step(shadow);
}

static enum status make_seed_whole(struct shadow *shadow)
{
    enum status status = log_copy_apply(&shadow->seed);
    if (status != STATUS_OK) {
        return status;
    }
    status = log_copy_flush(&shadow->seed);
    if (status != STATUS_OK) {
        return status;
    }
    return mark(shadow, "standby-seed/whole");
}

/* Makes the new copy replace the old one, once it has its store image and its log has caught up
 * with that image. */
static enum status finish_seed(struct shadow *shadow)
{
    struct log_copy *seed = &shadow->seed;
    if (seed->state.machine == NULL ||
        machine_applied_index(seed->state.machine) > seed->head.index) {
        return STATUS_OK;
    }
    ASSERT(shadow->stage <= COPY_HELD); // A copy that is prepared for a takeover is never replaced.
    enum status status = make_seed_whole(shadow);
    if (status != STATUS_OK) {
        return after_seed(shadow, status);
    }
    shadow_close(shadow);
    return shadow_open(shadow);
}

static enum status append_to_seed(struct shadow *shadow, struct slice frames, uint32_t seed)
{
    enum status status = shadow->seed.log == NULL ? open_seed(shadow) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    status = after_seed(shadow, log_copy_append(&shadow->seed, frames, seed));
    if (status != STATUS_OK) {
        return status;
    }
    return finish_seed(shadow);
}

enum status shadow_append(struct shadow *shadow, const struct standby_call *call,
                          struct slice frames, uint64_t now_ms)
{
    struct log_copy *held = &shadow->held;
    if (shadow->stage > COPY_HELD || (!call->seeds && shadow->stage != COPY_HELD)) {
        return out_of_step(shadow);
    }
    if (call->seeds) {
        return append_to_seed(shadow, frames, (uint32_t)call->checksum_seed);
    }
    enum status appended =
        after_held(shadow, log_copy_append(held, frames, (uint32_t)call->checksum_seed));
    if (!shadow->open) {
        return appended;
    }
    enum status status = log_copy_apply(held);
    if (status == STATUS_OK &&
        (log_copy_can_trim(held) || now_ms >= shadow->flushed_ms + FLUSH_PERIOD_MS)) {
        shadow->flushed_ms = now_ms;
        status = log_copy_flush(held);
    }
    return status == STATUS_OK ? appended : after_held(shadow, status);
}

static enum status put_piece(struct shadow *shadow, const struct standby_call *call,
                             struct slice piece)
{
    char path[GROUP_PATH_SIZE];
    const struct image_sink sink = store_image_sink(&shadow->sink);
    enum status status = STATUS_OK;
    if (call->offset == 0) {
        shadow->sink.path = log_copy_path(&shadow->seed, "store", path);
        shadow->sink.cache_size = shadow->place.cache_size;
        status = sink.begin(sink.context);
        shadow->sink.path = NULL;
    }
    if (status == STATUS_OK) {
        status = sink.put(sink.context, piece);
    }
    shadow->sink_offset = call->offset + piece.size;
    if (status == STATUS_OK && call->ends) {
        status = sink.end(sink.context);
    }
    return on_disk(shadow, status);
}

enum status shadow_load(struct shadow *shadow, const struct standby_call *call, struct slice piece)
{
    struct log_copy *seed = &shadow->seed;
    if (shadow->stage > COPY_HELD || seed->head.index == 0 || seed->state.machine != NULL ||
        (call->offset != 0 && (shadow->sink.kv == NULL || call->offset != shadow->sink_offset))) {
        return out_of_step(shadow);
    }
    enum status status = put_piece(shadow, call, piece);
    if (status == STATUS_OK && call->ends) {
        status = log_copy_open_state(seed);
    }
    return status == STATUS_OK ? finish_seed(shadow) : after_seed(shadow, status);
}

/* --- Taking over -------------------------------------------------------------------------- */

/* Ends the copied log at `index`, and appends the takeover's entries. This can be repeated after a
 * crash, because the store was flushed at `index` and gets the new entries only once the log has
 * them all. */
static enum status end_log(struct shadow *shadow, uint64_t index, const struct takeover *takeover)
{
    struct log_copy *held = &shadow->held;
    struct object_call *call = &shadow->place.call;
    if (machine_applied_index(held->state.machine) > index ||
        replica_import_extent(held->log).last < index) {
        return object_fail(call, STATUS_CORRUPT, "an interrupted preparation cannot be repeated");
    }
    ASSERT(shadow->stage == COPY_HELD || shadow->stage == COPY_ENDING);
    replica_import_set_members(held->log, shadow->place.log.members,
                               shadow->place.log.member_count);
    enum status status = import_explain(call, replica_import_truncate(held->log, index));
    if (status != STATUS_OK) {
        return status;
    }
    return takeover_write(takeover, &held->state, held->log);
}

static enum status prepare_held(struct shadow *shadow, uint64_t index,
                                const struct takeover *takeover)
{
    enum status status = shadow_drop_seed(shadow);
    if (status != STATUS_OK) {
        return status;
    }
    status = restored_state_flush(&shadow->held.state);
    if (status != STATUS_OK) {
        return status;
    }
    status = mark(shadow, "standby/ending");
    if (status != STATUS_OK) {
        return status;
    }
    status = end_log(shadow, index, takeover);
    if (status != STATUS_OK) {
        return status;
    }
    return mark(shadow, "standby/complete");
}

enum status shadow_prepare(struct shadow *shadow, uint64_t index, const struct takeover *takeover)
{
    if (shadow->stage == COPY_READY) {
        return STATUS_OK;
    }
    if (shadow->stage != COPY_ENDING &&
        (shadow->stage != COPY_HELD || shadow->held.head.index != index ||
         shadow->held.head.term >= takeover->term)) {
        return out_of_step(shadow);
    }
    enum status status = prepare_held(shadow, index, takeover);
    shadow->stage = COPY_READY;
    // After any error, only the marks on disk say how far the preparation got.
    return status == STATUS_OK ? STATUS_OK : fail_held(shadow, status);
}

bool shadow_is_ready(const char *directory)
{
    return tree_exists(path_of(directory, "standby/complete").text);
}

enum status shadow_take_over(const char *directory)
{
    return replace(directory, "standby", "copy");
}
