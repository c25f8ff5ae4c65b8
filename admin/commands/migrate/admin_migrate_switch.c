/* raftmq migrate cutover, abort, promote and finish: the ways to end a mirror's copying. The broker
 * groups do the work, so an interrupted command can be repeated. */
#include "admin/format/fork_notice.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/migrate/mirrors.h"
#include "admin/migrate/source.h"
#include "common/base/clock.h"
#include "common/base/scoped.h"

#include <unistd.h>

enum {
    POLL_US = 100 * 1000,
    /* The command stops waiting after the broker group has not responded for this long. */
    SILENCE_MAX_MS = 120000,
    /* How long to wait for the reason for an abort, which is reported after the phase has
     * changed. */
    REASON_WAIT_MS = 5000,
    SOURCE_LOST_MS = 10000,
    /* How long to wait for the route after a cut-over. It allows for an election and the new
     * leader's first report. */
    ROUTE_WAIT_MS = 30000,
    LINE_SIZE = 512,
};

struct switch_options {
    const char *broker;
    bool yes;
    bool force;
    bool no_wait;
    bool keep_copying;
    int64_t pause_s;
};

struct switching {
    struct cli *cli;
    const struct switch_options *options;
    struct mirrors mirrors;
};

typedef bool phase_test(enum mirror_phase phase);

static bool has_switched(enum mirror_phase phase)
{
    return phase != MIRROR_NONE && !mirror_phase_is_passive(phase);
}

static bool is_at_rest(enum mirror_phase phase)
{
    return phase == MIRROR_COPYING || phase == MIRROR_STOPPED || phase == MIRROR_DONE ||
           phase == MIRROR_FINISHED;
}

static bool is_unfinished(enum mirror_phase phase)
{
    return phase != MIRROR_DONE && phase != MIRROR_FINISHED;
}

static bool touches_source(enum mirror_phase phase)
{
    return mirror_phase_is_passive(phase) && !is_at_rest(phase);
}

static bool is_done(enum mirror_phase phase)
{
    return phase == MIRROR_DONE;
}

/* Appends to `names` the mirrors whose phase passes `test`, and returns their number. */
static size_t list_names(const struct mirrors *mirrors, phase_test *test, struct buf *names)
{
    size_t count = 0;
    for (size_t i = 0; i < mirrors->count; i++) {
        if (test(mirrors->at[i].phase)) {
            buf_printf(names, "%s%s", count++ == 0 ? "" : ", ", mirrors->at[i].name);
        }
    }
    return count;
}

static enum cli_exit confirm_change(struct switching *switching, phase_test *test, const char *what)
{
    struct buf text = {};
    enum cli_exit code = CLI_OK;
    if (list_names(&switching->mirrors, test, &text) > 0) {
        buf_printf(&text, " %s", what);
        code = source_confirm(switching->cli, switching->options->yes, buf_text(&text));
    }
    buf_close(&text);
    return code;
}

static uint64_t now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* Prints each new phase or problem of a mirror, until it is copying, stopped, done or finished. */
static enum cli_exit follow(struct cli *cli, struct mirror *mirror)
{
    char shown[LINE_SIZE] = "";
    uint64_t heard_ms = now_ms();
    while (!is_at_rest(mirror->phase)) {
        char line[LINE_SIZE];
        const json_t *problem =
            json_array_get(json_object_get(mirror_report(mirror), "problems"), 0);
        snprintf(line, sizeof line, "%s%s%s", mirror_phases[mirror->phase].name,
                 json_is_string(problem) ? ": " : "",
                 json_is_string(problem) ? json_string_value(problem) : "");
        if (strcmp(line, shown) != 0) {
            output_line(cli->err, "%s: %s", mirror->name, line);
            progress_note("%s goes on by itself; see `raftmq migrate status`", mirror->name);
            memcpy(shown, line, sizeof shown);
        }
        usleep(POLL_US);
        heard_ms = mirror_refresh(cli, mirror) ? now_ms() : heard_ms;
        if (now_ms() - heard_ms > SILENCE_MAX_MS) {
            return cli_fail(cli, CLI_UNREACHABLE,
                            "%s has no leader; it goes on when it has one, and `raftmq migrate "
                            "status` shows how far it is",
                            mirror->name);
        }
    }
    return CLI_OK;
}

static enum cli_exit control(struct cli *cli, struct mirror *mirror, struct mirror_wish wish)
{
    return cli->dry_run
               ? cli_fail(cli, CLI_OK, "%s: %s would be requested", mirror->name, wish.action)
               : mirror_control(cli, mirror, wish);
}

static enum cli_exit check_none_left_behind(struct switching *switching, const char *prefix)
{
    size_t reporter;
    json_t *text = mirrors_left_behind(&switching->mirrors, &reporter);
    enum cli_exit code = text == NULL ? CLI_OK
                                      : cli_fail(switching->cli, CLI_FAILED, "%s%s", prefix,
                                                 json_string_value(text));
    json_decref(text);
    return code;
}

/* Finds the chosen mirrors, calls `act` to change them, and prints their state. */
static enum cli_exit run_on_mirrors(struct cli *cli, const struct switch_options *options,
                                    enum cli_exit (*act)(struct switching *switching))
{
    struct switch_options chosen = *options;
    chosen.yes |= cli->dry_run;
    chosen.no_wait |= cli->dry_run;
    struct switching switching = {.cli = cli, .options = &chosen};
    struct mirrors *mirrors = &switching.mirrors;
    enum cli_exit code = mirrors_open(cli, options->broker, mirrors);
    if (code == CLI_OK && mirrors->count == 0) {
        code = cli_fail(cli, CLI_NOT_FOUND, "no broker group is a mirror");
    }
    for (size_t i = 0; code == CLI_OK && i < mirrors->count; i++) {
        if (mirrors->at[i].status == NULL) {
            code = cli_fail(cli, CLI_UNREACHABLE,
                            "nothing was changed: %s has no leader; -b chooses another group",
                            mirrors->at[i].name);
        }
    }
    code = code == CLI_OK ? act(&switching) : code;
    if (code == CLI_OK) {
        mirrors_print(cli, mirrors);
    }
    mirrors_close(mirrors);
    return code;
}

/* --- cutover ------------------------------------------------------------------------------ */

struct reason {
    /* Empty, or ": " and the reason for a failure, ready to append to a message. */
    char text[LINE_SIZE * 3];
};

static struct reason await_failure(struct cli *cli, struct mirror *mirror)
{
    struct reason reason;
    uint64_t deadline_ms = now_ms() + REASON_WAIT_MS;
    while (json_member_word(mirror_report(mirror), "failure")[0] == '\0' &&
           mirror->phase == MIRROR_COPYING && now_ms() < deadline_ms) {
        usleep(POLL_US);
        mirror_refresh(cli, mirror);
    }
    const char *failure = json_member_word(mirror_report(mirror), "failure");
    snprintf(reason.text, sizeof reason.text, "%s%s", failure[0] == '\0' ? "" : ": ", failure);
    return reason;
}

static enum cli_exit report_abort(struct cli *cli, struct mirror *mirror)
{
    return cli_fail(cli, CLI_FAILED,
                    "the cut-over of %s was aborted, and the source is as before%s", mirror->name,
                    await_failure(cli, mirror).text);
}

static bool route_is(const struct mirror *mirror, const char *verdict)
{
    return strcmp(json_member_word(mirror_report(mirror), "route"), verdict) == 0;
}

/* Warns of route problems in the mirrors' last reports. A blocked route fails the command only with
 * --no-wait; otherwise the cut-over checks the route again and the command sees the result. */
static enum cli_exit check_routes(struct switching *switching)
{
    for (size_t i = 0; i < switching->mirrors.count; i++) {
        const struct mirror *mirror = &switching->mirrors.at[i];
        const char *note = json_member_word(mirror_report(mirror), "routeNote");
        if (mirror->phase != MIRROR_COPYING) {
            continue;
        }
        if (route_is(mirror, "blocked") && switching->options->no_wait) {
            return cli_fail(switching->cli, CLI_FAILED, "nothing was changed: %s: %s", mirror->name,
                            note);
        }
        if (!route_is(mirror, "blocked") && note[0] != '\0' && !switching->options->yes) {
            output_line(switching->cli->err, "%s: %s", mirror->name, note);
        }
    }
    return CLI_OK;
}

/* After a cut-over, waits until the mirror reports that it has taken over the route or left it
 * alone. A report without a route is not waited for. */
static enum cli_exit await_route(struct cli *cli, struct mirror *mirror)
{
    uint64_t deadline_ms = now_ms() + ROUTE_WAIT_MS;
    while (mirror->phase == MIRROR_DONE && !route_is(mirror, "taken") &&
           !route_is(mirror, "left") && (mirror_report(mirror) == NULL || !route_is(mirror, ""))) {
        if (now_ms() >= deadline_ms) {
            return cli_fail(cli, CLI_FAILED, "the cut-over of %s is done, but %s", mirror->name,
                            route_is(mirror, "pending")
                                ? json_member_word(mirror_report(mirror), "routeNote")
                                : "its route is not confirmed; see `raftmq migrate status`");
        }
        usleep(POLL_US);
        mirror_refresh(cli, mirror);
    }
    const char *note = json_member_word(mirror_report(mirror), "routeNote");
    if (note[0] != '\0') {
        output_line(cli->err, "%s: %s", mirror->name, note);
    }
    return CLI_OK;
}

static void tell_of_deletions(struct switching *switching)
{
    for (size_t i = 0; i < switching->mirrors.count; i++) {
        const struct mirror *mirror = &switching->mirrors.at[i];
        const char *kind = json_member_word(json_object_get(mirror->status, "source"), "kind");
        if (mirror->phase == MIRROR_COPYING && strcmp(kind, "raftmq") == 0 &&
            !json_is_true(json_object_get(mirror->status, "standby"))) {
            output_line(switching->cli->err, "%s: %s", mirror->name,
                        json_is_true(json_object_get(mirror->status, "retentionPaused"))
                            ? "retentionPaused is set, so messages that the source has deleted "
                              "stay here, and consumers may get them"
                            : "the cut-over deletes the messages here that the source has purged, "
                              "expired or deleted; to keep them, first run `raftmq config set "
                              "retentionPaused=true`");
        }
    }
}

static enum cli_exit await_cutover(struct cli *cli, struct mirror *mirror)
{
    enum cli_exit code = follow(cli, mirror);
    if (code != CLI_OK) {
        return code;
    }
    return has_switched(mirror->phase) ? await_route(cli, mirror) : report_abort(cli, mirror);
}

static enum cli_exit cut_over(struct switching *switching)
{
    struct cli *cli = switching->cli;
    const struct switch_options *options = switching->options;
    bool first = true;
    enum cli_exit code = check_none_left_behind(switching, "nothing was changed: ");
    if (code == CLI_OK) {
        code = check_routes(switching);
    }
    tell_of_deletions(switching);
    if (code != CLI_OK) {
        return code;
    }
    code = confirm_change(switching, mirror_phase_is_passive,
                          "will reject writes there and leave the route, and raftmq serves "
                          "the clients instead; their requests to it fail until their next "
                          "route poll, by default for up to 30 s");
    for (size_t i = 0; code == CLI_OK && i < switching->mirrors.count; i++) {
        struct mirror *mirror = &switching->mirrors.at[i];
        if (!is_unfinished(mirror->phase)) {
            code = options->no_wait ? CLI_OK : await_route(cli, mirror);
            continue;
        }
        // Pause between brokers. Producers retry at another broker, so their cached routes must
        // include a writable one.
        if (!first && !options->no_wait && options->pause_s > 0) {
            output_line(cli->err, "Waiting %lld s for the clients' routes.",
                        (long long)options->pause_s);
            sleep((unsigned)options->pause_s);
        }
        first = false;
        code = control(cli, mirror, (struct mirror_wish){.action = "cutover"});
        if (code == CLI_OK && !options->no_wait) {
            code = await_cutover(cli, mirror);
        }
    }
    return code == CLI_OK ? check_none_left_behind(switching, "the cut-over is done, but ") : code;
}

/* --- abort -------------------------------------------------------------------------------- */

static enum cli_exit abort_copies(struct switching *switching)
{
    struct cli *cli = switching->cli;
    struct mirrors *mirrors = &switching->mirrors;
    const struct mirror_wish wish = {.action = "abort", .stop = !switching->options->keep_copying};
    struct buf switched = {};
    size_t late = list_names(mirrors, has_switched, &switched);
    enum cli_exit code =
        confirm_change(switching, touches_source, "will get the old settings back");
    for (size_t i = 0; code == CLI_OK && i < mirrors->count; i++) {
        enum mirror_phase phase = mirrors->at[i].phase;
        if (touches_source(phase) || (phase == MIRROR_COPYING && wish.stop)) {
            code = control(cli, &mirrors->at[i], wish);
        }
    }
    for (size_t i = 0; code == CLI_OK && !switching->options->no_wait && i < mirrors->count; i++) {
        code = follow(cli, &mirrors->at[i]);
    }
    if (code == CLI_OK && late > 0) {
        code =
            cli_fail(cli, CLI_FAILED, "it is too late for %s: raftmq serves the clients%s",
                     buf_text(&switched), late < mirrors->count ? "; the others are aborted" : "");
    }
    buf_close(&switched);
    return code;
}

/* --- promote ------------------------------------------------------------------------------ */

static enum cli_exit check_lost(struct switching *switching, const struct mirror *mirror)
{
    struct cli *cli = switching->cli;
    const json_t *report = mirror->phase == MIRROR_STOPPED ? NULL : mirror_report(mirror);
    json_int_t silent_ms = json_member_number(report, "silentMs");
    if (!switching->options->force && silent_ms < SOURCE_LOST_MS) {
        return cli_fail(cli, CLI_FAILED,
                        "nothing was changed: the source of %s %s; `raftmq migrate cutover` loses "
                        "nothing, and --force promotes all the same",
                        mirror->name,
                        report == NULL ? "may be alive" : "has responded within the last 10 s");
    }
    json_t *age =
        json_duration(json_member_number(mirror->status, "clockMs") - mirror_last_store_ms(mirror));
    bool copied = mirror_last_store_ms(mirror) > 0;
    bool standby = json_is_true(json_object_get(mirror->status, "standby"));
    const json_t *problems = standby ? json_object_get(mirror_report(mirror), "problems") : NULL;
    for (size_t i = 0; i < json_array_size(problems); i++) {
        output_line(cli->err, "%s: %s", mirror->name,
                    json_string_value(json_array_get(problems, i)));
    }
    output_line(cli->err, "%s: %s%s%s; %lld more were known to be at the source.", mirror->name,
                !copied ? standby ? "no majority is known to hold a copy" : "no message was copied"
                : standby ? "the newest entry is "
                          : "the newest message is ",
                copied ? json_string_value(age) : "", copied ? " old" : "",
                (long long)json_member_number(report, "lagMessages"));
    json_decref(age);
    return CLI_OK;
}

/* Before a promotion, warns of ways in which the mirror may differ from any state that its source
 * ever had. That can happen only to a mirror that polls queues, and not to a standby. */
static enum cli_exit check_polled(struct switching *switching, const struct mirror *mirror)
{
    struct cli *cli = switching->cli;
    const json_t *report = mirror_report(mirror);
    const char *dropped = json_member_word(report, "droppedOffset");
    if (dropped[0] == '\0') {
        return CLI_OK;
    }
    output_line(cli->err, "%s: %s", mirror->name, dropped);
    return switching->options->force
               ? CLI_OK
               : cli_fail(cli, CLI_FAILED,
                          "nothing was changed: such a consumer group may skip messages; abort and "
                          "delete it unless its offset is right, and then promote with --force");
}

static enum cli_exit promote(struct switching *switching)
{
    struct cli *cli = switching->cli;
    struct mirrors *mirrors = &switching->mirrors;
    enum cli_exit code = CLI_OK;
    bool any = false;
    for (size_t i = 0; code == CLI_OK && i < mirrors->count; i++) {
        if (!has_switched(mirrors->at[i].phase)) {
            any = true;
            code = check_lost(switching, &mirrors->at[i]);
            code = code == CLI_OK ? check_polled(switching, &mirrors->at[i]) : code;
        }
    }
    if (code == CLI_OK && any) {
        output_line(cli->err, "What has not been copied is lost, and the source is taken out of "
                              "its routes if it returns.");
        output_line(cli->err, "A consumer group skips messages if a reset or deletion of its "
                              "offsets was not copied.");
        cli_fail(cli, CLI_OK, FORK_NOTICE);
        code = migration_confirm(cli, switching->options->yes);
    }
    for (size_t i = 0; code == CLI_OK && i < mirrors->count; i++) {
        if (!has_switched(mirrors->at[i].phase)) {
            code = control(cli, &mirrors->at[i], (struct mirror_wish){.action = "promote"});
        }
    }
    for (size_t i = 0; code == CLI_OK && !cli->dry_run && i < mirrors->count; i++) {
        struct mirror *mirror = &mirrors->at[i];
        code = has_switched(mirror->phase) ? CLI_OK : follow(cli, mirror);
        if (code == CLI_OK && !has_switched(mirror->phase)) {
            code = cli_fail(cli, CLI_FAILED, "the promotion of %s was aborted%s", mirror->name,
                            await_failure(cli, mirror).text);
        }
    }
    return code;
}

/* --- finish ------------------------------------------------------------------------------- */

static enum cli_exit finish(struct switching *switching)
{
    struct cli *cli = switching->cli;
    struct mirrors *mirrors = &switching->mirrors;
    SCOPED(buf_close) struct buf names = {};
    if (list_names(mirrors, is_unfinished, &names) > 0) {
        return cli_fail(cli, CLI_FAILED, "nothing was changed: the cut-over of %s is not done",
                        buf_text(&names));
    }
    enum cli_exit code = check_none_left_behind(switching, "nothing was changed: ");
    if (code != CLI_OK) {
        return code;
    }
    code = confirm_change(switching, is_done,
                          "will leave its nameservers, unless they are raftmq's "
                          "own, and clients that still ask there lose the route");
    for (size_t i = 0; code == CLI_OK && i < mirrors->count; i++) {
        if (is_done(mirrors->at[i].phase)) {
            code = control(cli, &mirrors->at[i], (struct mirror_wish){.action = "finish"});
        }
    }
    return code;
}

/* --- The table ---------------------------------------------------------------------------- */

static enum cli_exit run_cutover(struct cli *cli, const void *options, char **arguments)
{
    (void)arguments;
    return run_on_mirrors(cli, options, cut_over);
}

static enum cli_exit run_abort(struct cli *cli, const void *options, char **arguments)
{
    (void)arguments;
    return run_on_mirrors(cli, options, abort_copies);
}

static enum cli_exit run_promote(struct cli *cli, const void *options, char **arguments)
{
    (void)arguments;
    return run_on_mirrors(cli, options, promote);
}

static enum cli_exit run_finish(struct cli *cli, const void *options, char **arguments)
{
    (void)arguments;
    return run_on_mirrors(cli, options, finish);
}

#define SWITCH(letter, name, help, member)                                                         \
    {letter, name, CLI_SWITCH, NULL, help, offsetof(struct switch_options, member), 0, 0}
#define COMMON_FLAGS                                                                               \
    {'b',                                                                                          \
     "broker",                                                                                     \
     CLI_TEXT,                                                                                     \
     "NAME",                                                                                       \
     "only this broker group (default: all mirrors)",                                              \
     offsetof(struct switch_options, broker),                                                      \
     0,                                                                                            \
     0},                                                                                           \
        SWITCH('y', "yes", "do not ask for confirmation", yes)

static const struct cli_flag cutover_flags[] = {
    COMMON_FLAGS,
    {6, "pause", CLI_NUMBER, "SECONDS",
     "wait between brokers (default: 35, a little more than a route poll)",
     offsetof(struct switch_options, pause_s), 0, 86400},
    SWITCH(7, "no-wait", "begin all at once, and return", no_wait),
    {},
};

static const struct cli_flag abort_flags[] = {
    COMMON_FLAGS,
    SWITCH(6, "keep-copying", "end only the cut-over", keep_copying),
    SWITCH(7, "no-wait", "return before the source is restored", no_wait),
    {},
};

static const struct cli_flag promote_flags[] = {
    COMMON_FLAGS,
    SWITCH(6, "force", "also if the source may be alive, or had dropped a consumer offset", force),
    {},
};

static const struct cli_flag finish_flags[] = {COMMON_FLAGS, {}};

static const struct switch_options defaults = {.pause_s = 35};

const struct cli_command migrate_switch_commands[] = {
    {.noun = "migrate",
     .verb = "cutover",
     .arguments = "",
     .summary = "Fence the source, copy and verify the rest, and take its route",
     .notes = "It changes the source, and needs confirmation. Brokers take turns. A cut-over that\n"
              "has begun goes on without this command, and aborts by itself when in doubt.\n",
     .flags = cutover_flags,
     .defaults = &defaults,
     .options_size = sizeof defaults,
     .run = run_cutover,
     .preview = run_cutover},
    {.noun = "migrate",
     .verb = "abort",
     .arguments = "",
     .summary = "Stop a copy or a cut-over, and leave the source as it was",
     .notes = "It works until the switch. `migrate start` resumes the copy.\n",
     .flags = abort_flags,
     .defaults = &defaults,
     .options_size = sizeof defaults,
     .run = run_abort,
     .preview = run_abort},
    {.noun = "migrate",
     .verb = "promote",
     .arguments = "",
     .summary = "Serve clients from a mirror whose source is lost",
     .notes = "What the mirror has not copied is lost. It needs confirmation.\n",
     .flags = promote_flags,
     .defaults = &defaults,
     .options_size = sizeof defaults,
     .run = run_promote,
     .preview = run_promote},
    {.noun = "migrate",
     .verb = "finish",
     .arguments = "",
     .summary = "Leave the source's nameservers, and forget its credentials",
     .notes =
         "Stop the source's brokers first. Clients must use raftmq's own nameservers by now.\n",
     .flags = finish_flags,
     .defaults = &defaults,
     .options_size = sizeof defaults,
     .run = run_finish,
     .preview = run_finish},
    {},
};
