/* raftmq message tail: prints a topic's messages without joining a group or committing offsets.
 *
 * Each round asks every broker group once for its queue bounds and pulls only the queues that grew,
 * so an idle topic costs the same however many queues it has. */
#include "admin/cluster/messages/lookup.h"
#include "admin/cluster/messages/search_limits.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/format/message_json.h"
#include "admin/format/progress.h"
#include "common/base/scoped.h"
#include "common/base/utf8.h"
#include "common/remoting/body_stats.h"
#include "common/remoting/codes.h"
#include "common/remoting/decoding/unpack.h"
#include "common/remoting/draft.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <uv.h>

enum { POLL_MS = 200, RETRY_MS = 1000, LAST_DEFAULT = 10, UNPACKED_MAX = 64 * 1024 * 1024 };

struct tail_options {
    bool follow;
    struct match_options match;
    int64_t offset; /* `offset`, `last` and `queue` are -1 if their options were not given. */
    int64_t last;
    int64_t queue;
    int64_t max;
    const char *broker;
    struct search_options search;
};

struct tail {
    struct cli *cli;
    const struct tail_options *options;
    const char *topic;
    struct message_match match;
    json_t *offsets; /* The next offset to read, by "broker:queue". */
    /* A JSON object whose keys are the broker groups that the first round could not reach. NULL
     * until that round ends. */
    json_t *waited;
    int64_t printed;
    struct queue_cursor from;
    uint64_t deadline_ms;
    /* At least one pull has been made. Only then may the time limit stop the search. */
    bool advanced;
    bool late;
    bool skipped;    /* The default start, near each queue's end, skipped some older messages. */
    struct buf stop; /* The cursor from which to continue. Empty unless the search stopped early. */
    /* The last JSON row that --max allows, held back until the cursor can be added to it. */
    json_t *held;
};

struct cursor {
    const struct broker_data *broker;
    int32_t queue;
    int64_t first;
    int64_t end;
    int64_t next;
};

/* Escapes control characters, so that a message stays on one line and cannot send control sequences
 * to the terminal. */
static void print_escaped(FILE *out, struct slice text)
{
    bool utf8 = utf8_valid(text);
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (utf8 && c == 0xC2 && text.data[i + 1] < 0xA0) {
            fprintf(out, "\\xc2\\x%02x", text.data[++i]);
        } else if (c < ' ' || c == 0x7F || (c > 0x7F && !utf8)) {
            fprintf(out, "\\x%02x", c);
        } else {
            fputc(c, out);
        }
    }
}

static void print_line(FILE *out, struct slice broker, const struct message *message,
                       struct slice tag)
{
    char date[32] = "";
    struct tm parts;
    time_t seconds = (time_t)(message->store_time_ms / 1000);
    if (gmtime_r(&seconds, &parts) != NULL) {
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &parts);
    }
    fprintf(out, "%s.%03dZ %.*s:%d:%" PRId64 " ", date, (int)(message->store_time_ms % 1000),
            SLICE_ARGS(broker), message->queue_id, message->queue_offset);
    print_escaped(out, tag.size > 0 ? tag : slice_text("-"));
    fputc(' ', out);
    print_escaped(out, message->body);
}

static void print_message(struct tail *tail, struct slice broker, struct message message)
{
    struct slice tag = {};
    struct buf body = {};
    if (!properties_find(message.properties, PROPERTY_TAGS, &tag)) {
        tag = (struct slice){};
    }
    // Apply all filters here, even the tag filter, because brokers compare only a tag's hash.
    if (!match_passes(&tail->match, &message)) {
        return;
    }
    if ((message.sys_flag & SYS_FLAG_COMPRESSED) != 0 &&
        unpack_append(message.sys_flag, message.body, UNPACKED_MAX, &body) == STATUS_OK) {
        message.body = buf_slice(&body);
        message.sys_flag &= ~SYS_FLAGS_OF_PACKING;
    }
    if (tail->cli->json) {
        json_t *json = message_json_for(tail->cli, &message);
        json_object_set_new(json, "broker", json_slice(broker));
        if (tail->cli->results != NULL) {
            json_array_append(tail->cli->results, json);
        } else if (tail->printed + 1 == tail->options->max) {
            json_array_append(tail->held, json);
        } else {
            output_json_line(tail->cli->out, json);
            fputc('\n', tail->cli->out);
        }
        json_decref(json);
    } else {
        print_line(tail->cli->out, broker, &message, tag);
        fputc('\n', tail->cli->out);
    }
    tail->printed++;
    buf_close(&body);
}

static bool wants_more(const struct tail *tail)
{
    return tail->printed < tail->options->max && ferror(tail->cli->out) == 0;
}

/* True if the search must stop here because of --max or the time limit. Then saves the cursor in
 * tail->stop. */
static bool stops_at(struct tail *tail, const struct cursor *cursor)
{
    tail->late = wants_more(tail) && tail->advanced && search_is_late(tail->deadline_ms);
    if (tail->late || !wants_more(tail)) {
        buf_printf(&tail->stop, "%.*s:%d:%" PRId64, SLICE_ARGS(cursor->broker->name), cursor->queue,
                   cursor->next);
    }
    return tail->stop.size > 0;
}

static enum cli_exit take_response(struct tail *tail, struct cursor *cursor,
                                   const struct command *response)
{
    struct slice broker = cursor->broker->name;
    if (response->code != RESPONSE_SUCCESS && response->code != RESPONSE_PULL_NOT_FOUND &&
        response->code != RESPONSE_PULL_RETRY_IMMEDIATELY &&
        response->code != RESPONSE_PULL_OFFSET_MOVED) {
        return cli_refused(tail->cli, broker, response);
    }
    if (command_i64(response, "nextBeginOffset", true, &cursor->next) != STATUS_OK) {
        return cli_nonsense(tail->cli, broker);
    }
    for (struct slice rest = response->body; rest.size > 0;) {
        struct message message;
        size_t size;
        if (message_decode(rest, &message, &size) != STATUS_OK) {
            return cli_nonsense(tail->cli, broker);
        }
        if (!wants_more(tail)) {
            cursor->next = message.queue_offset;
            break;
        }
        print_message(tail, broker, message);
        rest = slice_from(rest, size);
    }
    fflush(tail->cli->out);
    return CLI_OK;
}

static void begin_request(const struct tail *tail, const struct cursor *cursor, int32_t code,
                          struct draft *request)
{
    draft_init_json(request, code, 1);
    draft_text(request, "topic", slice_text(tail->topic));
    draft_number(request, "queueId", cursor->queue);
}

static enum cli_exit pull(struct tail *tail, struct cursor *cursor)
{
    // sysFlag 4: the request carries its subscription and commits nothing.
    static const char *const fields[][2] = {
        {"consumerGroup", GROUP_TOOLS}, {"maxMsgNums", "32"},          {"sysFlag", "4"},
        {"commitOffset", "0"},          {"suspendTimeoutMillis", "0"}, {"subVersion", "0"},
        {"expressionType", "TAG"}};
    struct draft request;
    struct cli_reply reply = {};
    begin_request(tail, cursor, REQUEST_PULL_MESSAGE, &request);
    for (size_t i = 0; i < OUTPUT_COUNT(fields); i++) {
        draft_text(&request, fields[i][0], slice_text(fields[i][1]));
    }
    draft_number(&request, "queueOffset", cursor->next);
    draft_text(&request, "subscription", tail->match.tags);
    enum cli_exit code = call_leader(tail->cli, cursor->broker, &request.command, &reply);
    if (code == CLI_OK) {
        code = take_response(tail, cursor, &reply.command);
    }
    cli_reply_close(&reply);
    return code;
}

static enum cli_exit seek_time(struct tail *tail, const struct cursor *cursor, int64_t time_ms,
                               int64_t *offset)
{
    struct draft request;
    struct cli_reply reply = {};
    begin_request(tail, cursor, REQUEST_SEARCH_OFFSET_BY_TIMESTAMP, &request);
    draft_number(&request, "timestamp", time_ms);
    enum cli_exit code = ask_leader(tail->cli, cursor->broker, &request.command, &reply);
    if (code == CLI_OK && command_i64(&reply.command, "offset", true, offset) != STATUS_OK) {
        code = cli_nonsense(tail->cli, cursor->broker->name);
    }
    cli_reply_close(&reply);
    return code;
}

static bool is_first_visit(const struct tail *tail, const struct broker_data *group)
{
    return tail->waited == NULL ||
           json_object_getn(tail->waited, (const char *)group->name.data, group->name.size) != NULL;
}

static enum cli_exit read_queue(struct tail *tail, struct cursor *cursor)
{
    const struct tail_options *options = tail->options;
    char key[2 * TOPIC_NAME_DERIVED_MAX];
    enum cli_exit code = CLI_OK;
    snprintf(key, sizeof key, "%.*s:%d", SLICE_ARGS(cursor->broker->name), cursor->queue);
    const json_t *known = json_object_get(tail->offsets, key);
    if (options->match.until != NULL &&
        (code = seek_time(tail, cursor, tail->match.until_ms + 1, &cursor->end)) != CLI_OK) {
        return code;
    }
    if (known != NULL) {
        cursor->next = json_integer_value(known);
    } else if (queue_cursor_order(&tail->from, cursor->broker->name, cursor->queue) == 0) {
        cursor->next = tail->from.offset;
    } else if (options->match.from != NULL) {
        code = seek_time(tail, cursor, tail->match.from_ms, &cursor->next);
    } else if (options->offset >= 0) {
        cursor->next = options->offset;
    } else if (is_first_visit(tail, cursor->broker)) {
        // Only the first visit starts near the end. A queue that appears later is read from its
        // beginning.
        cursor->next = cursor->end - (options->last >= 0 ? options->last : LAST_DEFAULT);
        tail->skipped |= options->last < 0 && cursor->next > cursor->first;
    }
    cursor->next = cursor->next < cursor->first ? cursor->first : cursor->next;
    for (int64_t previous = -1; code == CLI_OK && previous < cursor->next &&
                                cursor->next < cursor->end && !stops_at(tail, cursor);) {
        previous = cursor->next;
        code = pull(tail, cursor);
        tail->advanced = true;
    }
    json_object_set_new(tail->offsets, key, json_integer(cursor->next));
    return code;
}

static int by_queue(const void *left, const void *right)
{
    const struct cursor *a = left;
    const struct cursor *b = right;
    return (a->queue > b->queue) - (a->queue < b->queue);
}

static enum cli_exit read_queues(struct tail *tail, const struct broker_data *broker,
                                 const struct topic_stats *stats)
{
    struct cursor *cursors = mem_alloc((stats->count + 1) * sizeof *cursors);
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; i < stats->count; i++) {
        cursors[i] = (struct cursor){.broker = broker,
                                     .queue = stats->entries[i].queue.queue_id,
                                     .first = stats->entries[i].offset_min,
                                     .end = stats->entries[i].offset_max};
    }
    qsort(cursors, stats->count, sizeof *cursors, by_queue);
    for (size_t i = 0; code == CLI_OK && i < stats->count && tail->stop.size == 0; i++) {
        if ((tail->options->queue < 0 || tail->options->queue == cursors[i].queue) &&
            queue_cursor_order(&tail->from, broker->name, cursors[i].queue) >= 0) {
            code = read_queue(tail, &cursors[i]);
        }
    }
    free(cursors);
    return code;
}

static enum cli_exit read_broker(struct tail *tail, const struct broker_data *broker)
{
    struct command request;
    SCOPED(cli_reply_close) struct cli_reply reply = {};
    SCOPED(body_close) struct body body = {};
    struct topic_stats stats = {};
    command_init_request(&request, REQUEST_GET_TOPIC_STATS_INFO, 1);
    command_add(&request, "topic", slice_text(tail->topic));
    enum cli_exit code = ask_leader(tail->cli, broker, &request, &reply);
    if (code != CLI_OK) {
        return code;
    }
    if (topic_stats_decode(reply.command.body, &body, &stats) != STATUS_OK) {
        return cli_nonsense(tail->cli, broker->name);
    }
    return read_queues(tail, broker, &stats);
}

/* Reads each broker group once. Returns CLI_OK even if only some respond; cli->missing names the
 * others. */
static enum cli_exit read_round(struct tail *tail)
{
    struct fan_out fan;
    fan_open_topic(tail->cli, &fan, tail->topic, tail->options->broker);
    FAN_OUT(group, &fan)
    {
        bool skips =
            tail->stop.size > 0 || queue_cursor_order(&tail->from, group->name, INT32_MAX) < 0;
        fan_note(&fan, skips ? CLI_OK : read_broker(tail, group));
    }
    fan_end(&fan, "its messages are not shown");
    enum cli_exit code = fan_has_result(&fan) ? CLI_OK : fan.code;
    fan_close(&fan);
    return code;
}

/* Polls for new messages for --follow. It keeps going through a failover or a nameserver
 * restart. */
static enum cli_exit follow(struct tail *tail)
{
    bool whole = json_object_size(tail->cli->missing) == 0;
    progress_end(tail->cli);
    while (wants_more(tail) && !search_is_late(tail->deadline_ms)) {
        uv_sleep(whole ? POLL_MS : RETRY_MS);
        // Forget earlier outages, since a broker group that is back catches up in this round.
        json_object_clear(tail->cli->missing);
        enum cli_exit code = read_round(tail);
        if (code == CLI_FAILED) {
            return code;
        }
        whole = code == CLI_OK && json_object_size(tail->cli->missing) == 0;
    }
    return CLI_OK;
}

static void tell_limits(struct tail *tail)
{
    if (tail->skipped && match_filters(&tail->match)) {
        cli_fail(tail->cli, CLI_OK,
                 "only the last %d messages of each queue were searched; --offset 0 searches all",
                 LAST_DEFAULT);
    }
    if (tail->stop.size > 0 && ferror(tail->cli->out) == 0) {
        search_tell_cursor(tail->cli, tail->late, buf_text(&tail->stop), tail->held);
    }
}

static enum cli_exit run_tail(struct cli *cli, const void *opaque, char **arguments)
{
    const struct tail_options *options = opaque;
    struct tail tail = {.cli = cli, .options = options, .topic = arguments[0]};
    if ((options->match.from != NULL) + (options->offset >= 0) + (options->last >= 0) > 1) {
        return cli_fail(cli, CLI_USAGE, "use only one of --time, --offset and --last");
    }
    if (options->follow && options->match.until != NULL) {
        return cli_fail(cli, CLI_USAGE, "use only one of --follow and --until");
    }
    if (options->follow && options->search.cursor != NULL) {
        return cli_fail(cli, CLI_USAGE, "use only one of --follow and --cursor");
    }
    if (queue_cursor_parse(cli, options->search.cursor, &tail.from) != CLI_OK ||
        match_open(cli, &options->match, &tail.match) != CLI_OK) {
        return CLI_USAGE;
    }
    tail.offsets = json_object();
    tail.held = json_array();
    tail.deadline_ms = search_deadline(cli, &options->search);
    enum cli_exit code = read_round(&tail);
    if (code == CLI_OK && json_object_size(tail.offsets) == 0 &&
        json_object_size(cli->missing) == 0) {
        code = cli_fail(cli, CLI_NOT_FOUND, "%s has no such broker group or queue", tail.topic);
    }
    tail.waited = json_object();
    json_object_update(tail.waited, cli->missing);
    if (code == CLI_OK && options->follow) {
        code = follow(&tail);
    } else if (code == CLI_OK) {
        tell_limits(&tail);
    }
    if (json_array_size(tail.held) > 0) {
        output_json_line(cli->out, json_array_get(tail.held, 0));
        fputc('\n', cli->out);
    }
    json_decref(tail.held);
    buf_close(&tail.stop);
    json_decref(tail.offsets);
    json_decref(tail.waited);
    match_close(cli, &tail.match);
    return code;
}

static const struct tail_options defaults = {
    .offset = -1, .last = -1, .queue = -1, .max = INT64_MAX};

static const struct cli_flag flags[] = {
    {'f', "follow", CLI_SWITCH, NULL, "keep printing new messages",
     offsetof(struct tail_options, follow), 0, 0},
    {'l', "last", CLI_NUMBER, "COUNT", "start this far before the end of each queue (default: 10)",
     offsetof(struct tail_options, last), 0, INT32_MAX},
    {'w', "time", CLI_TEXT, "TIME", "start at this time", offsetof(struct tail_options, match.from),
     0, 0},
    {'O', "offset", CLI_NUMBER, "OFFSET", "start at this offset in each queue; 0 is the beginning",
     offsetof(struct tail_options, offset), 0, INT64_MAX},
    MATCH_FLAGS(struct tail_options),
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct tail_options, broker), 0, 0},
    {'q', "queue", CLI_NUMBER, "ID", "only this queue", offsetof(struct tail_options, queue), 0,
     INT32_MAX},
    {'m', "max", CLI_NUMBER, "COUNT", "stop after this many messages",
     offsetof(struct tail_options, max), 1, INT64_MAX},
    SEARCH_FLAGS(struct tail_options),
    {},
};

const struct cli_command message_tail_commands[] = {
    {
        .noun = "message",
        .verb = "tail",
        .arguments = "TOPIC",
        .summary = "Print the latest messages of a topic, or follow it",
        .notes =
            "Each line has the store time, BROKER:QUEUE:OFFSET, the tag and the body; with -o json "
            "it is\n"
            "one object. Messages are in order within each queue. No consumer offset changes.\n",
        .flags = flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_tail,
    },
    {.noun = NULL},
};
