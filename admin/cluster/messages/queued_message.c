#include "admin/cluster/messages/queued_message.h"

#include "common/base/scoped.h"

enum cli_exit queued_message_read(struct cli *cli, const char *topic, const char *place,
                                  struct queued_message *found)
{
    struct slice broker;
    int64_t offset;
    *found = (struct queued_message){0};
    if (!name_set(&found->queue.topic, slice_text(topic))) {
        return cli_fail(cli, CLI_USAGE, "the topic's name is too long");
    }
    if (!letter_id_parse(place, &broker, &found->queue.id, &offset) || offset == INT64_MAX) {
        return cli_fail(cli, CLI_USAGE, "%s is not BROKER:QUEUE:OFFSET", place);
    }
    SCOPED(buf_close) struct buf name = {0};
    buf_put_slice(&name, broker);
    enum cli_exit code = brokers_find(cli, &found->brokers);
    if (code != CLI_OK) {
        return code;
    }
    code = broker_check(cli, &found->brokers, buf_text(&name));
    if (code != CLI_OK) {
        return code;
    }
    found->queue.broker = brokers_group(&found->brokers, buf_text(&name));
    found->reader =
        (struct letter_reader){.queue = &found->queue, .next = offset, .end = offset + 1};
    if (letter_reader_next(cli, &found->reader, &found->message, &code) || code != CLI_OK) {
        return code;
    }
    code = check_leader(cli, found->queue.broker, topic);
    if (code != CLI_OK) {
        return code;
    }
    return cli_fail(cli, CLI_NOT_FOUND, "%s has no message at %s", topic, place);
}

void queued_message_close(struct queued_message *found)
{
    letter_reader_close(&found->reader);
    brokers_close(&found->brokers);
}
