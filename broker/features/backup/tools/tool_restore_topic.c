/* Implements `raftmq restore topic`: it finds each broker group's part of the topic in the backups,
 * and then copies all parts into a new topic of a running cluster. */
#include "admin/cluster/metadata/topic_places.h"
#include "admin/format/progress.h"
#include "broker/features/backup/tools/running_cluster.h"
#include "broker/features/backup/tools/topic_refill.h"
#include "broker/features/lite/state/lmq_feeds.h"
#include "broker/machine/consumers/fork.h"
#include "broker/machine/items/items.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

#include <inttypes.h>
#include <stdlib.h>

static const struct column columns[] = {
    {"BROKER", "broker"},       {"TIME", "pointTime"},  {"MESSAGES", "messages"},
    {"UNDECIDED", "undecided"}, {"DELAYED", "delayed"},
};

/* A topic's deletion reaches all running groups within this time. */
enum { DELETION_MS = 60 * 1000 };

struct topic_restore {
    struct backup_source *source;
    struct slice name;
    struct topic_places places; /* The new topic's state on each running broker group. */
    struct running_cluster running;
    struct topic_part *parts;
    size_t count;
};

/* ---- Finding ---- */

static enum status open_state(struct topic_restore *restore, struct topic_part *part)
{
    struct buf path = {};
    buf_printf(&path, "%s/%s", restore->source->work,
               id_text(part->log.signature.place.lineage).text);
    restored_state_close(&part->state);
    enum status status =
        restored_state_open(&part->state, &part->log, &part->point, buf_text(&path));
    part->topic =
        status == STATUS_OK ? machine_topic_find(part->state.machine, restore->name) : NULL;
    buf_close(&path);
    return status;
}

struct deletion_search {
    struct restored_state *state;
    struct slice name;
    uint64_t until_ms;
    uint64_t index; /* The index of the last entry that deleted the topic; 0: none. */
};

/* Applies an entry, and notes whether it deleted the topic. Returns STATUS_PENDING to end the walk
 * once the log's time is past until_ms. */
static enum status on_entry(void *context, const struct log_frame *frame, struct slice payload)
{
    struct deletion_search *search = context;
    const struct machine *machine = search->state->machine;
    if (frame->type != LOG_FRAME_COMMAND) {
        return STATUS_OK;
    }
    bool existed = machine_topic_find(machine, search->name) != NULL;
    enum status status = restored_state_apply(search->state, frame->index,
                                              frame->position + LOG_FRAME_HEADER_SIZE, payload);
    if (existed && machine_topic_find(machine, search->name) == NULL) {
        search->index = frame->index;
    }
    return status == STATUS_OK && machine_clock_ms(machine) > search->until_ms ? STATUS_PENDING
                                                                               : status;
}

/* Finds the entry that deleted the topic by replaying the log around deleted_ms. That time is only
 * approximate, because a deletion reaches a group in several ways. *index is 0 if the backup begins
 * after the deletion. Replaces part->state. */
static enum status find_deletion(struct topic_restore *restore, struct topic_part *part,
                                 uint64_t deleted_ms, uint64_t *index)
{
    const struct archived_log *log = &part->log;
    struct deletion_search search = {&part->state, restore->name, deleted_ms + DELETION_MS, 0};
    uint64_t oldest_ms = inventory_oldest(&log->inventory)->name.time_ms;
    uint64_t from_ms = deleted_ms > oldest_ms + DELETION_MS ? deleted_ms - DELETION_MS : oldest_ms;
    enum status status = restore_point_find(log, from_ms, &part->point);
    if (status == STATUS_OK) {
        status = open_state(restore, part);
    }
    if (status == STATUS_OK) {
        uint64_t last = inventory_run_of(&log->inventory, part->point.index)->last;
        status = archived_log_walk(log, part->point.index + 1, last, on_entry, &search);
    }
    part->topic = NULL;
    *index = search.index;
    return status == STATUS_PENDING || status == STATUS_STALE ? STATUS_OK : status;
}

/* Returns whether another group still had the topic well after deleted_ms, so that it was removed
 * from only some groups. Shortly after that time, the other groups' deletions may just not be
 * archived yet. */
static bool lives_on(const struct topic_restore *restore, uint64_t deleted_ms)
{
    bool found = false;
    for (size_t i = 0; i < restore->count; i++) {
        const struct topic_part *part = &restore->parts[i];
        found |= part->topic != NULL && part->point.time_ms > deleted_ms + DELETION_MS;
    }
    return found;
}

static enum cli_exit go_before_deletion(struct topic_restore *restore, struct topic_part *part)
{
    const struct archived_log *log = &part->log;
    const char *group = log->signature.place.group.text;
    struct item_key key = item_key(ITEM_TOPIC, restore->name);
    const struct item *tombstone = machine_item_find(part->state.machine, item_key_slice(&key));
    if (tombstone == NULL || tombstone->stamp <= STAMP_WEAK ||
        lives_on(restore, tombstone->stamp)) {
        return CLI_OK;
    }
    uint64_t deleted_ms = tombstone->stamp;
    uint64_t index;
    enum status status = find_deletion(restore, part, deleted_ms, &index);
    if (status == STATUS_OK && index != 0) {
        status = restore_point_find_up_to(log, RESTORE_NEWEST, index - 1, &part->point);
        if (status == STATUS_OK) {
            status = open_state(restore, part);
        }
    }
    if (status == STATUS_OK && part->topic == NULL) {
        return cli_fail(restore->source->cli, CLI_OK,
                        "%s: the backup does not reach back to the topic's deletion at %s", group,
                        time_text(deleted_ms).text);
    }
    return source_fail(restore->source, group, status);
}

/* Returns whether the group's very first entry is later than time_ms. */
static bool began_later(const struct archived_log *log, uint64_t time_ms)
{
    struct restore_point point;
    return log->signature.began_ms > time_ms && log->object_count > 0 &&
           log->objects[0].first == 1 && restore_point_find(log, time_ms, &point) == STATUS_STALE &&
           point.shortfall == SHORTFALL_NONE;
}

static const struct topic_place *place_of(const struct topic_restore *restore, const char *group)
{
    const char *into = restore->source->options->into;
    return topic_places_find(&restore->places, into != NULL ? into : group);
}

/* Returns the index of the entry from whose state an interrupted restore was copying this part of
 * the topic, or 0. */
static uint64_t index_begun(const struct topic_restore *restore, const struct topic_part *part)
{
    const struct backup_place *backup = &part->log.signature.place;
    const struct topic_place *place = place_of(restore, backup->group.text);
    return place == NULL || place->state != PLACE_PRESENT
               ? 0
               : restore_mark_index(topic_attribute(&place->config, ATTRIBUTE_RESTORE),
                                    backup->lineage, restore->name);
}

/* Reopens the very state from which an interrupted restore was copying. Another state could have
 * other messages at the offsets that are already copied. */
static enum cli_exit resume_part(struct topic_restore *restore, struct topic_part *part,
                                 uint64_t index)
{
    struct backup_source *source = restore->source;
    const char *group = part->log.signature.place.group.text;
    struct restore_point wanted = {.index = index};
    enum status status = restore_point_find_up_to(&part->log, RESTORE_NEWEST, index, &part->point);
    if (status == STATUS_OK && source->time_ms != RESTORE_NEWEST) {
        status = restore_point_find(&part->log, source->time_ms, &wanted);
    }
    if (status == STATUS_STALE || (status == STATUS_OK && part->point.index != index)) {
        return cli_fail(source->cli, CLI_FAILED,
                        "%s: the backup lacks the state that %s was begun from; delete that topic",
                        group, source->options->as);
    }
    if (status == STATUS_OK && wanted.index != index) {
        return cli_fail(
            source->cli, CLI_FAILED,
            "%s: %s was begun from the state at %s; leave out --to, or delete that topic", group,
            source->options->as, time_text(part->point.time_ms).text);
    }
    part->begun = true;
    part->published = !restore_mark_is_filling(
        topic_attribute(&place_of(restore, group)->config, ATTRIBUTE_RESTORE));
    if (status == STATUS_OK) {
        status = open_state(restore, part);
    }
    if (status == STATUS_OK) {
        cli_fail(source->cli, CLI_OK, "%s: continuing the restore of the state at %s", group,
                 time_text(part->point.time_ms).text);
    }
    return source_fail(source, group, status);
}

static enum cli_exit find_part(struct topic_restore *restore, const struct signature *signature)
{
    struct backup_source *source = restore->source;
    struct topic_part *part = &restore->parts[restore->count++];
    const char *group = signature->place.group.text;
    enum cli_exit code = source_fail(source, group, source_open_log(source, signature, &part->log));
    if (code != CLI_OK || began_later(&part->log, source->time_ms)) {
        return code;
    }
    uint64_t begun_index = index_begun(restore, part);
    if (begun_index != 0) {
        return resume_part(restore, part, begun_index);
    }
    code = running_cluster_check(&restore->running, source, &part->log);
    if (code != CLI_OK) {
        return code;
    }
    code = source_find_point(source, &part->log, &part->point);
    if (code != CLI_OK) {
        return code;
    }
    return source_fail(source, group, open_state(restore, part));
}

static size_t count_found(const struct topic_restore *restore)
{
    size_t found = 0;
    for (size_t i = 0; i < restore->count; i++) {
        found += restore->parts[i].topic != NULL;
    }
    return found;
}

static enum cli_exit find_parts(struct topic_restore *restore)
{
    struct backup_source *source = restore->source;
    const char *broker = source->options->broker;
    enum cli_exit code = CLI_OK;
    source_open_logs(source);
    restore->parts = mem_zalloc(source->count * sizeof *restore->parts);
    for (size_t i = 0; i < source->count && code == CLI_OK; i++) {
        const char *group = source->signatures[i].place.group.text;
        if (source_wants(source, group)) {
            code = find_part(restore, &source->signatures[i]);
        }
    }
    if (code == CLI_OK && restore->count == 0 && broker != NULL) {
        return cli_fail(source->cli, CLI_NOT_FOUND, "there is no backup of %s", broker);
    }
    for (size_t i = 0; i < restore->count && code == CLI_OK; i++) {
        struct topic_part *part = &restore->parts[i];
        if (part->topic == NULL && !part->begun && source->time_ms == RESTORE_NEWEST) {
            code = go_before_deletion(restore, part);
        }
    }
    return code == CLI_OK && count_found(restore) == 0
               ? cli_fail(source->cli, CLI_NOT_FOUND, "the backup has no topic %.*s%s",
                          SLICE_ARGS(restore->name),
                          source->time_ms == RESTORE_NEWEST ? "" : " at that time")
               : code;
}

/* ---- Copying ---- */

static bool is_resumed(const struct topic_restore *restore, const struct topic_place *place)
{
    bool found = false;
    if (restore->parts == NULL) {
        return topic_attribute(&place->config, ATTRIBUTE_RESTORE).size > 0;
    }
    for (size_t i = 0; i < restore->count; i++) {
        const struct topic_part *part = &restore->parts[i];
        found |= part->begun && part->target == place->broker &&
                 index_begun(restore, part) == part->point.index;
    }
    return found;
}

/* Rejects the new topic's name if that topic exists, unless this command resumes its restore. Until
 * the backups have been read, any interrupted restore passes. */
static enum cli_exit check_new(struct topic_restore *restore)
{
    const struct archive_tool_options *options = restore->source->options;
    const char *only = options->into != NULL ? options->into : options->broker;
    struct cli *cli = restore->source->cli;
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; i < restore->places.count && code == CLI_OK; i++) {
        struct topic_place *place = &restore->places.places[i];
        if (!broker_chosen(place->broker, only)) {
            continue;
        }
        code = topic_place_read(cli, options->as, place);
        if (code == CLI_OK && place->state != PLACE_ABSENT && !is_resumed(restore, place)) {
            code = cli_fail(cli, CLI_FAILED,
                            "%s exists on %.*s; a restore changes no topic, so choose another name",
                            options->as, SLICE_ARGS(place->broker->name));
        }
    }
    return code;
}

static enum cli_exit find_targets(struct topic_restore *restore)
{
    const char *into = restore->source->options->into;
    for (size_t i = 0; i < restore->count; i++) {
        struct topic_part *part = &restore->parts[i];
        const char *group = into != NULL ? into : part->log.signature.place.group.text;
        part->target = brokers_group(&restore->places.brokers, group);
        if (part->topic != NULL && part->target == NULL) {
            return cli_fail(restore->source->cli, CLI_NOT_FOUND,
                            "the cluster has no %s; restore one group at a time with --broker, and "
                            "that one with --into",
                            group);
        }
    }
    return CLI_OK;
}

static json_t *row_of(const struct topic_part *part)
{
    json_int_t undecided = 0;
    json_int_t delayed = 0;
    for (uint32_t i = 0; i < part->topic->queue_count; i++) {
        const struct queue_waits *waits = &part->topic->waits[i];
        undecided += (json_int_t)waits->pending + waits->expired + waits->claims;
        delayed += waits->delayed;
    }
    return json_pack("{s:o, s:I, s:I, s:I, s:I, s:I, s:I}", "broker",
                     json_slice(part->target->name), "index", (json_int_t)part->point.index,
                     "pointTime", (json_int_t)part->point.time_ms, "messages",
                     (json_int_t)part->messages, "renumbered", (json_int_t)part->renumbered,
                     "undecided", undecided, "delayed", delayed);
}

static bool has_fed_lmqs(const struct topic_part *part)
{
    bool found = topic_fed_lmqs(part->topic);
    MAP_FOREACH(node, lmq_feeds(part->state.machine))
    {
        const struct lmq_feed *feed = CONTAINER_OF(node, struct lmq_feed, node);
        found |= feed->topic_id == part->topic->id && feed->entries > 0;
    }
    return found;
}

static void report(const struct topic_restore *restore)
{
    struct cli *cli = restore->source->cli;
    json_t *rows = json_array();
    json_int_t left_out = 0;
    uint64_t renumbered = 0;
    uint64_t return_ms = 0;
    bool fed_lmqs = false;
    for (size_t i = 0; i < restore->count; i++) {
        if (restore->parts[i].topic != NULL) {
            json_t *row = row_of(&restore->parts[i]);
            left_out += json_member_number(row, "undecided") + json_member_number(row, "delayed");
            renumbered += restore->parts[i].renumbered;
            fed_lmqs |= has_fed_lmqs(&restore->parts[i]);
            uint64_t own_ms =
                machine_topic_return_ms(restore->parts[i].state.machine, restore->name);
            return_ms = own_ms > return_ms ? own_ms : return_ms;
            json_array_append_new(rows, row);
        }
    }
    output_rows(cli, rows, columns, OUTPUT_COUNT(columns));
    fflush(cli->out);
    if (return_ms != 0 && restore->source->time_ms == RESTORE_NEWEST) {
        cli_fail(cli, CLI_OK,
                 "%.*s was deleted, and created again at %s; for its earlier messages, use --to "
                 "with a time before the deletion",
                 SLICE_ARGS(restore->name), time_text(return_ms).text);
    }
    if (left_out > 0) {
        cli_fail(cli, CLI_OK,
                 "%lld undecided or delayed messages were left out; only `raftmq restore cluster` "
                 "brings those back",
                 (long long)left_out);
    }
    if (fed_lmqs) {
        cli_fail(cli, CLI_OK,
                 "the messages have not entered their LMQs again, which other topics "
                 "and their consumers share");
    }
    if (renumbered > 0) {
        cli_fail(cli, CLI_OK,
                 "%" PRIu64 " messages followed a gap in their queue, and have lower "
                 "offsets now",
                 renumbered);
    }
}

enum copy_step { STEP_CREATE, STEP_REFILL, STEP_PUBLISH, STEP_UNMARK, STEP_COUNT };

static enum cli_exit take_step(struct backup_source *source, struct topic_part *part,
                               enum copy_step step)
{
    switch (step) {
    case STEP_CREATE:
        return part->begun ? CLI_OK : topic_part_create(source, part);
    case STEP_REFILL:
        return topic_part_refill(source, part);
    case STEP_PUBLISH:
        return part->published ? CLI_OK : topic_part_publish(source, part);
    default:
        return topic_part_unmark(source, part);
    }
}

/* Takes each step on all broker groups before it takes the next. So every part is bound to its
 * restore point from the start, clients see no part before all are complete, and the attribute that
 * allows resuming is removed last. */
static enum cli_exit copy_parts(struct topic_restore *restore)
{
    struct backup_source *source = restore->source;
    enum cli_exit code = CLI_OK;
    for (enum copy_step step = STEP_CREATE; step < STEP_COUNT && code == CLI_OK; step++) {
        for (size_t i = 0; i < restore->count && code == CLI_OK; i++) {
            struct topic_part *part = &restore->parts[i];
            if (part->topic != NULL) {
                progress_note("step %d of %d, in broker group %zu of %zu", step + 1, STEP_COUNT,
                              i + 1, restore->count);
                code = take_step(source, part, step);
            }
        }
        if (code != CLI_OK && step == STEP_UNMARK) {
            return cli_fail(source->cli, code,
                            "%s is complete, but may keep the attribute " ATTRIBUTE_RESTORE,
                            source->options->as);
        }
    }
    if (code != CLI_OK) {
        return cli_fail(source->cli, code,
                        "%s may exist in part; run the command again to continue",
                        source->options->as);
    }
    report(restore);
    return CLI_OK;
}

/* Reports a dry run. It counts messages by their offsets, so the gaps that a full disk has left
 * count too. */
static enum cli_exit preview_parts(struct topic_restore *restore)
{
    for (size_t i = 0; i < restore->count; i++) {
        struct topic_part *part = &restore->parts[i];
        for (uint32_t k = 0; part->topic != NULL && k < part->topic->queue_count; k++) {
            const struct queue *queue = &part->topic->queues[k];
            part->messages += (uint64_t)(queue->offset_next - queue->offset_first);
        }
    }
    report(restore);
    return CLI_OK;
}

static enum cli_exit check_options(struct cli *cli, const struct archive_tool_options *options,
                                   const char *name)
{
    if (strlen(name) == 0 || strlen(name) > TOPIC_NAME_DERIVED_MAX) {
        return cli_fail(cli, CLI_USAGE, "\"%s\" is not a topic's name", name);
    }
    if (options->as == NULL || !topic_name_valid(slice_text(options->as)) ||
        !topic_has_item(slice_text(options->as))) {
        return cli_fail(cli, CLI_USAGE, "--as: name the new topic, which must be an ordinary one");
    }
    return options->into != NULL && options->broker == NULL
               ? cli_fail(cli, CLI_USAGE, "--into needs --broker")
               : CLI_OK;
}

/* Has the running cluster upload its newest changes, and then chooses the backups to read. */
static enum cli_exit choose_backups(struct topic_restore *restore)
{
    struct backup_source *source = restore->source;
    running_cluster_flush(&restore->running, source, &restore->places.brokers);
    enum cli_exit code = source_list(source);
    if (code != CLI_OK) {
        return code;
    }
    code = source_choose(source);
    if (code != CLI_OK) {
        return code;
    }
    return running_cluster_match(&restore->running, source);
}

/* Finds each part of the topic and its target group, and checks that the archive has its packs. */
static enum cli_exit prepare_parts(struct topic_restore *restore)
{
    enum cli_exit code = source_make_work(restore->source);
    if (code != CLI_OK) {
        return code;
    }
    code = find_parts(restore);
    if (code != CLI_OK) {
        return code;
    }
    code = find_targets(restore);
    for (size_t i = 0; i < restore->count && code == CLI_OK; i++) {
        const struct topic_part *part = &restore->parts[i];
        code = part->topic == NULL ? CLI_OK : topic_part_check(restore->source, part);
    }
    return code;
}

static enum cli_exit restore_topic(struct topic_restore *restore)
{
    struct cli *cli = restore->source->cli;
    const struct archive_tool_options *options = restore->source->options;
    enum cli_exit code = topic_places_open(cli, options->as, options->into, &restore->places);
    if (code != CLI_OK) {
        return code;
    }
    code = check_new(restore);
    if (code != CLI_OK) {
        return code;
    }
    code = choose_backups(restore);
    if (code != CLI_OK) {
        return code;
    }
    code = prepare_parts(restore);
    if (code != CLI_OK) {
        return code;
    }
    // Check the new topic's name again, since reading the backups may have taken long.
    code = check_new(restore);
    if (code != CLI_OK) {
        return code;
    }
    return cli->dry_run ? preview_parts(restore) : copy_parts(restore);
}

enum cli_exit tool_restore_topic(struct cli *cli, const struct archive_tool_options *options,
                                 char **arguments)
{
    struct topic_restore restore = {.name = slice_text(arguments[0])};
    enum cli_exit code = check_options(cli, options, arguments[0]);
    if (code != CLI_OK) {
        return code;
    }
    code = source_prepare(cli, options, &restore.source);
    if (code == CLI_OK) {
        code = restore_topic(&restore);
    }
    for (size_t i = 0; i < restore.count; i++) {
        restored_state_close(&restore.parts[i].state);
        archived_log_close(&restore.parts[i].log);
    }
    free(restore.parts);
    running_cluster_close(&restore.running);
    topic_places_close(&restore.places);
    return source_end(restore.source, code);
}
