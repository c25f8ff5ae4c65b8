#include "admin/cluster/messages/key_walk.h"

#include "common/base/decimal.h"
#include "common/base/settings/config_syntax.h"
#include "common/remoting/extension.h"

#include <inttypes.h>

static bool parse_item(struct slice item, struct slice *broker, struct lookup_place *place)
{
    struct slice position;
    struct slice time;
    return config_next_item(&item, ':', broker) && config_next_item(&item, ':', &position) &&
           config_next_item(&item, ':', &time) && item.size == 0 &&
           decimal_parse(position, &place->position) && decimal_parse(time, &place->time_ms) &&
           place->position >= 0 && place->time_ms >= 0;
}

/* Sets *place to where the search resumes in this broker group. Returns false if the cursor shows
 * that the group is finished. */
static bool find_place(const struct key_walk *walk, const struct broker_data *group,
                       struct lookup_place *place)
{
    struct slice rest = slice_text(walk->cursor);
    struct slice broker;
    *place = LOOKUP_START;
    for (struct slice item; config_next_item(&rest, ',', &item);) {
        if (parse_item(item, &broker, place) && slice_equals(broker, group->name)) {
            return true;
        }
    }
    return walk->cursor == NULL;
}

static bool cursor_is_valid(const struct key_walk *walk)
{
    struct slice rest = slice_text(walk->cursor);
    struct slice broker;
    struct lookup_place place;
    size_t count = 0;
    for (struct slice item; config_next_item(&rest, ',', &item); count++) {
        if (!parse_item(item, &broker, &place)) {
            return false;
        }
    }
    return walk->cursor == NULL || count > 0;
}

static void keep_place(struct key_walk *walk, const struct broker_data *group,
                       struct lookup_place place)
{
    buf_printf(&walk->next, "%s%.*s:%" PRId64 ":%" PRId64, walk->next.size > 0 ? "," : "",
               SLICE_ARGS(group->name), place.position, place.time_ms);
}

void key_walk_open(struct cli *cli, struct key_walk *walk, const char *topic,
                   const struct search_options *options)
{
    *walk =
        (struct key_walk){.deadline_ms = search_deadline(cli, options), .cursor = options->cursor};
    if (cursor_is_valid(walk)) {
        fan_open_topic(cli, &walk->fan, topic, NULL);
    } else {
        walk->fan = (struct fan_out){.cli = cli, .code = search_bad_cursor(cli)};
    }
}

void key_walk_close(struct key_walk *walk)
{
    buf_close(&walk->next);
    fan_close(&walk->fan);
}

enum cli_exit key_walk_visit(struct key_walk *walk, const struct broker_data *group,
                             const struct lookup *lookup, json_t *rows)
{
    struct cli *cli = walk->fan.cli;
    struct lookup_progress progress = {.deadline_ms = walk->deadline_ms};
    struct lookup paged = *lookup;
    enum cli_exit code = CLI_OK;
    paged.progress = &progress;
    if (!find_place(walk, group, &progress.place)) {
        fan_note(&walk->fan, CLI_OK);
        return CLI_OK;
    }
    // Time is up, so skip this group. The first group is never skipped, so every call makes
    // progress.
    if (walk->late) {
        progress.more = true;
    } else {
        code = lookup_any_id(cli, group, &paged, rows);
        code = code == CLI_OK ? check_leader(cli, group, lookup->topic) : code;
        walk->late = search_is_late(walk->deadline_ms);
    }
    if (progress.more || code != CLI_OK) {
        keep_place(walk, group, progress.place);
    }
    if (progress.gap) {
        cli_fail(cli, CLI_OK,
                 "%.*s cannot list all messages of a key that were stored at one time, so some "
                 "may be missing; `raftmq message tail` reads them all",
                 SLICE_ARGS(group->name));
    }
    walk->gap |= progress.gap;
    walk->stopped |= code == CLI_OK && progress.more;
    fan_note(&walk->fan, code);
    return code;
}

enum cli_exit key_walk_end(struct key_walk *walk)
{
    struct fan_out *fan = &walk->fan;
    struct lookup_place place;
    enum cli_exit code = fan_end(fan, "it was not searched");
    for (size_t i = 0; i < fan->count; i++) {
        if (broker_is_down(fan->groups[i]) && find_place(walk, fan->groups[i], &place)) {
            keep_place(walk, fan->groups[i], place);
        }
    }
    return code;
}

void key_walk_tell_cursor(struct key_walk *walk, json_t *rows)
{
    if (walk->stopped && fan_has_result(&walk->fan)) {
        search_tell_cursor(walk->fan.cli, walk->late, buf_text(&walk->next), rows);
    }
}

bool key_walk_is_complete(const struct key_walk *walk)
{
    return walk->fan.code == CLI_OK && !walk->stopped && !walk->gap;
}
