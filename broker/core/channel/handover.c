#include "broker/core/channel/handover.h"

#include "broker/core/broker.h"
#include "broker/core/channel/request.h"
#include "broker/core/channel/request_table.h"
#include "broker/core/channel/wait_list.h"
#include "broker/core/config/settings_addresses.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

enum {
    OPEN_MAX = 4096,
    /* Like Apache's brokers, raftmq sends GO_AWAY only to clients newer than this version. */
    VERSION_5_3_1 = 475,
    VERSION_5_3_3 = 479,
};

static uint64_t now_of(const struct broker *broker)
{
    return clock_monotonic_ms(broker->ports->clock);
}

/* Whether clients of this draining replica can be sent elsewhere. While it leads or knows no
 * leader, there may be no other node to go to. */
static bool others_serve(const struct broker *broker)
{
    return broker->draining && !broker_leads(broker) && broker->state.leader_id != 0;
}

static bool is_client(const struct channel *channel)
{
    return channel->member_id == 0 && !channel->has_cluster_key && !channel->from_gateway;
}

static bool is_send(int32_t code)
{
    return request_has_trait(code, REQ_SENDS) || code == REQUEST_RAFTMQ_REPEAT;
}

static bool is_poll(int32_t code)
{
    return request_has_trait(code, REQ_READS) && request_has_trait(code, REQ_FOLLOWS_ROUTE);
}

/* Requests with a remark are excluded: the remark is a serial, with which libraftmq and the agent
 * repeat the request on a new connection. libraftmq also claims to be Java 5.3.3, but retries only
 * sends after GO_AWAY. */
bool handover_knows_go_away(const struct command *command)
{
    return command->language == LANGUAGE_JAVA && command->version > VERSION_5_3_1 &&
           command->remark.size == 0 && request_has_trait(command->code, REQ_FOLLOWS_ROUTE) &&
           (command->version != VERSION_5_3_3 || is_send(command->code));
}

void handover_reply_go_away(struct broker *broker, const struct reply_to *to, const char *remark)
{
    struct command response;
    reply_init(&response, to, RESPONSE_GO_AWAY);
    response.remark = slice_text(remark);
    broker_reply(broker, to, &response);
}

/* Whether it is time to send GO_AWAY. A connection that was opened during the drain shows that the
 * load balancer still sends clients here. So the wait doubles with each reconnect, and a repeated
 * request never gets a second GO_AWAY. */
static bool may_tell(const struct broker *broker, const struct handover *handover)
{
    uint64_t late_ms =
        handover->opened_ms > broker->drained_ms ? handover->opened_ms - broker->drained_ms : 0;
    return now_of(broker) >= broker->drained_ms + 2 * late_ms + HANDOVER_DELAY_MS;
}

/* Whether it is time to close the connection. A close can lose a request in flight, so a client
 * that has reconnected to this node is not closed again. */
static bool may_close(const struct broker *broker, const struct handover *handover)
{
    uint64_t due_ms =
        broker->drained_ms +
        (broker->group->stable_host.port != 0 ? HANDOVER_DELAY_MS : HANDOVER_EXTERNAL_DELAY_MS);
    return now_of(broker) >= due_ms && handover->opened_ms < due_ms &&
           now_of(broker) >= handover->tried_ms + HANDOVER_DELAY_MS;
}

static void note_open(struct broker *broker, struct channel *channel, const struct reply_to *to)
{
    struct handover *handover = &channel->handover;
    if (handover->open.size < OPEN_MAX * sizeof *to) {
        buf_put(&handover->open, to, sizeof *to);
    } else {
        handover->state = HANDOVER_ENDED;
        channel_flush(&broker->channels, channel);
    }
}

bool handover_on_request(struct broker *broker, struct channel *channel,
                         const struct command *command)
{
    struct handover *handover = &channel->handover;
    bool rejects = handover->state == HANDOVER_DISMISSED && is_poll(command->code);
    if ((broker->drained_ms == 0 && !rejects) || !is_client(channel) ||
        handover->state == HANDOVER_ENDED || command_is_oneway(command)) {
        return false;
    }
    const struct reply_to to = reply_to_of(channel, command);
    if (rejects) {
        broker_reply_status(broker, &to, STATUS_SHUTTING_DOWN, NULL);
        return true;
    }
    bool moves = others_serve(broker) && handover->state == HANDOVER_STAYING &&
                 (is_send(command->code) || request_has_trait(command->code, REQ_FOLLOWS_ROUTE));
    if (moves && !handover->told && handover_knows_go_away(command) && may_tell(broker, handover)) {
        handover->told = true;
        handover->tried_ms = now_of(broker);
        handover_reply_go_away(broker, &to, "this node is drained: connect again");
        return true;
    }
    if (moves && may_close(broker, handover) &&
        (handover->told || !handover_knows_go_away(command))) {
        handover->state = HANDOVER_HOLDING;
        handover->tried_ms = now_of(broker);
    }
    note_open(broker, channel, &to);
    return false;
}

bool handover_on_response(struct channel *channel, const struct reply_to *to)
{
    struct handover *handover = &channel->handover;
    struct reply_to *open = (struct reply_to *)handover->open.data;
    size_t count = handover->state == HANDOVER_ENDED ? 0 : handover->open.size / sizeof *open;
    for (size_t i = count; i > 0; i--) {
        if (open[i - 1].opaque == to->opaque) {
            open[i - 1] = open[count - 1];
            handover->open.size -= sizeof *open;
            break;
        }
    }
    return handover->state == HANDOVER_HOLDING;
}

static size_t length_of(const struct list *list)
{
    size_t count = 0;
    LIST_FOREACH(at, list)
    {
        count++;
    }
    return count;
}

/* Whether all open requests of the channel are long polls that arrived during the drain. An earlier
 * poll is not tracked here, so it must expire before the close. */
static bool awaits_only_known_polls(const struct channel *channel)
{
    const struct reply_to *open = (const struct reply_to *)channel->handover.open.data;
    size_t count = channel->handover.open.size / sizeof *open;
    for (size_t i = 0; i < count; i++) {
        if (!is_poll(open[i].code)) {
            return false;
        }
    }
    return length_of(&channel->waits) <= count;
}

static void end_hold(struct broker *broker, struct channel *channel)
{
    struct handover *handover = &channel->handover;
    ASSERT(handover->state == HANDOVER_HOLDING);
    if (!others_serve(broker) || !awaits_only_known_polls(channel)) {
        handover->state = HANDOVER_STAYING;
        channel_flush(&broker->channels, channel);
        return;
    }
    // Fail the open polls before closing. Otherwise the Java 4.9 and Go clients would wait 30 s for
    // their responses.
    const struct reply_to *open = (const struct reply_to *)handover->open.data;
    handover->state = HANDOVER_ENDED;
    for (size_t i = 0; i < handover->open.size / sizeof *open; i++) {
        broker_reply_status(broker, &open[i], STATUS_SHUTTING_DOWN, NULL);
    }
    broker->channels.transport->close(channel->transport);
}

void handover_dismiss(struct channel *channel)
{
    channel->handover.state = HANDOVER_DISMISSED;
    wait_lists_expire_channel(channel);
}

void handover_tick(struct broker *broker)
{
    bool wanted = broker->draining && group_settings_proxied(broker->group);
    if (!wanted && broker->drained_ms == 0) {
        return;
    }
    if (broker->drained_ms == 0 || !wanted) {
        broker->drained_ms = wanted ? now_of(broker) : 0;
    }
    MAP_FOREACH(node, &broker->channels.by_id)
    {
        struct channel *channel = CONTAINER_OF(node, struct channel, node);
        struct handover *handover = &channel->handover;
        if (handover->state == HANDOVER_HOLDING &&
            (!wanted || now_of(broker) >= handover->tried_ms + HANDOVER_HOLD_MS)) {
            end_hold(broker, channel);
        }
        if (!wanted) {
            buf_close(&handover->open);
            *handover = (struct handover){.opened_ms = handover->opened_ms};
        }
    }
}
