#include "admin/cluster/lookup.h"

#include "admin/format/message_json.h"
#include "admin/format/time_text.h"
#include "broker/filter/sql_filter.h"
#include "common/base/config_syntax.h"
#include "common/remoting/codes.h"
#include "common/remoting/properties.h"
#include "common/remoting/subscription.h"

enum cli_exit match_open(struct cli *cli, const struct match_options *options,
                         struct message_match *match)
{
    struct sql_trouble trouble;
    *match = (struct message_match){.tags = slice_text(options->tags == NULL ? "*" : options->tags),
                                    .until_ms = INT64_MAX};
    if (cli_time_or_number(cli, "time", options->from, TIME_LIMIT, &match->from_ms) != CLI_OK ||
        cli_time(cli, "until", options->until, TIME_LIMIT, &match->until_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    if (match->until_ms < match->from_ms) {
        return cli_fail(cli, CLI_USAGE, "--until is before --time");
    }
    return options->sql == NULL ||
                   sql_filter_compile(slice_text(options->sql), &match->sql, &trouble) == STATUS_OK
               ? CLI_OK
               : cli_fail(cli, CLI_USAGE, "--sql: %s", trouble.text);
}

void match_close(struct message_match *match)
{
    sql_filter_free(match->sql);
    match->sql = NULL;
}

bool match_passes(const struct message_match *match, const struct message *message)
{
    struct slice tag;
    if (!properties_find(message->properties, PROPERTY_TAGS, &tag)) {
        tag = (struct slice){0};
    }
    return message->store_time_ms >= match->from_ms && message->store_time_ms <= match->until_ms &&
           subscription_matches(match->tags, tag) &&
           (match->sql == NULL || sql_filter_matches(match->sql, message->properties));
}

bool keys_contain(struct slice keys, struct slice key)
{
    for (struct slice word; config_next_item(&keys, ' ', &word);) {
        if (slice_equals(word, key)) {
            return true;
        }
    }
    return false;
}

/* Brokers find by hash. */
static bool has_key(const struct message *message, const struct lookup *lookup)
{
    struct slice value;
    return (properties_find(message->properties, PROPERTY_UNIQUE_KEY, &value) &&
            slice_equals_text(value, lookup->key)) ||
           (!lookup->unique && properties_find(message->properties, PROPERTY_KEYS, &value) &&
            keys_contain(value, slice_text(lookup->key)));
}

static json_t *row_of(const struct cli *cli, const struct broker_data *broker,
                      const struct message *message)
{
    json_t *row = message_json_for(cli, message);
    json_object_set_new(row, "broker", json_slice(broker->name));
    return row;
}

enum cli_exit lookup_broker(struct cli *cli, const struct broker_data *broker,
                            const struct lookup *lookup, json_t *rows)
{
    const struct message_match *match = lookup->match;
    struct command request;
    struct buf scratch = {0};
    struct cli_reply reply = {0};
    buf_reserve(&scratch, 128);
    command_init_request(&request, REQUEST_QUERY_MESSAGE, 1);
    command_add(&request, "topic", slice_text(lookup->topic));
    command_add(&request, "key", slice_text(lookup->key));
    command_add_i64(&request, "maxNum", lookup->max, &scratch);
    command_add_i64(&request, "beginTimestamp", match == NULL ? 0 : match->from_ms, &scratch);
    command_add_i64(&request, "endTimestamp", match == NULL ? INT64_MAX : match->until_ms,
                    &scratch);
    if (lookup->unique) {
        command_add(&request, "_UNIQUE_KEY_QUERY", slice_text("true"));
    }
    enum cli_exit code = call_leader(cli, broker, &request, &reply);
    if (code == CLI_OK && reply.command.code == RESPONSE_SUCCESS) {
        struct slice rest = reply.command.body;
        struct message message;
        size_t size;
        while (message_decode(rest, &message, &size) == STATUS_OK) {
            if (has_key(&message, lookup) && (match == NULL || match_passes(match, &message))) {
                json_array_append_new(rows, row_of(cli, broker, &message));
            }
            rest = slice_from(rest, size);
        }
    } else if (code == CLI_OK && reply.command.code != RESPONSE_QUERY_NOT_FOUND) {
        code = cli_refused(cli, broker->name, &reply.command);
    }
    cli_reply_close(&reply);
    buf_close(&scratch);
    return code;
}

json_t *lookup_offset_id(const struct cli *cli, const struct broker_data *broker, const char *topic,
                         const char *offset_id)
{
    struct cli quiet = *cli;
    struct host host;
    int64_t position;
    if (offset_message_id_parse(slice_text(offset_id), &host, &position) != STATUS_OK) {
        return NULL;
    }
    struct command request;
    struct buf scratch = {0};
    struct cli_reply reply = {0};
    struct message message;
    size_t size;
    quiet.err = NULL;
    quiet.denial = NULL;
    buf_reserve(&scratch, 64);
    command_init_request(&request, REQUEST_VIEW_MESSAGE_BY_ID, 1);
    command_add_i64(&request, "offset", position, &scratch);
    bool found = ask_leader(&quiet, broker, &request, &reply) == CLI_OK &&
                 message_decode(reply.command.body, &message, &size) == STATUS_OK &&
                 slice_equals_text(message.topic, topic);
    json_t *row = found ? row_of(cli, broker, &message) : NULL;
    cli_reply_close(&reply);
    buf_close(&scratch);
    return row;
}

/* Every group has the same positions, so only the id's address tells whose it is. */
static bool gave_id(const struct broker_data *broker, const char *offset_id)
{
    struct host giver;
    struct host host;
    int64_t position;
    bool found = false;
    bool valid = offset_message_id_parse(slice_text(offset_id), &giver, &position) == STATUS_OK;
    for (size_t i = 0; valid && i < broker->address_count; i++) {
        // An id holds no address of a node that is advertised by name.
        found |= host_parse(broker->addresses[i].address, &host) == STATUS_OK &&
                 host.port == giver.port && (host.address == 0 || host.address == giver.address);
    }
    return found;
}

enum cli_exit lookup_any_id(struct cli *cli, const struct broker_data *broker,
                            const struct lookup *lookup, json_t *rows)
{
    json_t *row = !lookup->unique && gave_id(broker, lookup->key)
                      ? lookup_offset_id(cli, broker, lookup->topic, lookup->key)
                      : NULL;
    if (row == NULL) {
        return lookup_broker(cli, broker, lookup, rows);
    }
    json_array_append_new(rows, row);
    return CLI_OK;
}

enum cli_exit lookup_topic(struct cli *cli, const struct lookup *lookup, json_t *rows)
{
    struct route route;
    enum cli_exit code = route_find(cli, lookup->topic, &route);
    for (size_t i = 0; code == CLI_OK && i < route.route.broker_count; i++) {
        code = lookup_any_id(cli, &route.route.brokers[i], lookup, rows);
    }
    route_close(&route);
    return code;
}
