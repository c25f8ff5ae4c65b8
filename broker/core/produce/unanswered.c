#include "broker/core/produce/unanswered.h"

#include "broker/core/broker.h"
#include "broker/machine/feature.h"
#include "broker/machine/recalls.h"

#include <stdlib.h>

enum {
    SPANS_MAX = 16384,
    IN_FLIGHT_MS = 1000, /* A response that is older has left a healthy host. */
    SKEW_MS = 250,       /* Between a follower's guess of the log's time and the leader's. */
    SLOW_MS = 250,       /* An application may set a timeout as short as this, */
    LATE_MS = 2500,      /* and no stock client waits much longer. */
    ELECTION_MS = 3000,
};

static uint64_t now_of(const struct broker *broker)
{
    return log_clock_guess_ms(&broker->log_clock);
}

/* Connections also close while the store is being replaced. */
static bool can_log(const struct broker *broker)
{
    return broker->machine != NULL && machine_feature_level(broker->machine) >= FEATURE_LEVEL_4;
}

static void enqueue(struct broker *broker, const struct operation_unanswered *span)
{
    struct buf *spans = &broker->unanswered.spans;
    if (!broker->stopping && spans->size < SPANS_MAX * sizeof *span) {
        buf_put(spans, span, sizeof *span);
    }
}

static void note(struct broker *broker, struct host host, uint64_t at_ms, uint64_t before_ms,
                 uint64_t after_ms, bool failed)
{
    uint64_t span_ms = before_ms + after_ms;
    const struct operation_unanswered span = {
        .from_ms = at_ms > before_ms ? at_ms - before_ms : 0,
        .span_ms = (uint32_t)(span_ms < UNANSWERED_SPAN_MAX_MS ? span_ms : UNANSWERED_SPAN_MAX_MS),
        .keep_ms = broker->settings->timer_delay_max_ms,
        .host = {.address = host.address, .port = host.port},
        .failed = failed,
    };
    if (!broker->stopping && can_log(broker)) {
        enqueue(broker, &span);
        broker->ports->turn_again(broker->ports->context); // A recall may be on its way.
    }
}

void unanswered_on_result(struct broker *broker, struct channel *channel, struct host host,
                          uint64_t sent_ms, enum status status)
{
    uint64_t now_ms = now_of(broker);
    uint64_t took_ms = now_ms > sent_ms ? now_ms - sent_ms : 0;
    if (status != STATUS_OK && status != STATUS_UNKNOWN_OUTCOME) {
        return; // Nothing is stored.
    }
    if (status != STATUS_OK || channel == NULL || took_ms >= LATE_MS) {
        note(broker, host, sent_ms, SKEW_MS, took_ms + SKEW_MS, true);
        return;
    }
    channel->timer_ms = now_ms;
    uint64_t bucket = sent_ms / UNANSWERED_BUCKET_MS;
    if (took_ms >= SLOW_MS && bucket != broker->unanswered.slow_bucket) {
        broker->unanswered.slow_bucket = bucket;
        note(broker, (struct host){0}, sent_ms, SKEW_MS, took_ms + (2 * (uint64_t)SKEW_MS), false);
    }
}

void unanswered_on_closed(struct broker *broker, const struct channel *channel)
{
    if (channel->timer_ms != 0 && now_of(broker) <= channel->timer_ms + LATE_MS) {
        const struct host host = channel->member_id != 0 ? (struct host){0} : channel->host;
        note(broker, host, channel->timer_ms, IN_FLIGHT_MS, SKEW_MS, true);
    }
}

/* After a long silence, the former leader more likely had nothing in flight. */
void unanswered_on_leading(struct broker *broker)
{
    struct machine_counters counters;
    uint64_t last_ms = machine_clock_ms(broker->machine);
    machine_counters(broker->machine, &counters);
    if (counters.delayed_waiting > 0) {
        note(broker, (struct host){0}, last_ms, IN_FLIGHT_MS, 0,
             now_of(broker) <= last_ms + ELECTION_MS);
        unanswered_turn(broker); // Before any recall.
    }
}

static void on_logged(struct broker *broker, const struct waiter *waiter,
                      const struct operation *operation, const struct operation_result *result)
{
    struct operation_unanswered *span = waiter->context;
    (void)operation;
    if (result->status != STATUS_OK) {
        enqueue(broker, span);
    }
    free(span);
}

void unanswered_turn(struct broker *broker)
{
    struct buf *spans = &broker->unanswered.spans;
    struct operation_unanswered *span = NULL;
    struct buf *entry = NULL;
    while (spans->size > 0 && broker->state.leader_id != 0 && can_log(broker) &&
           proposer_begin(&broker->proposer, 2 * sizeof *span, &entry) == STATUS_OK) {
        spans->size -= sizeof *span;
        span = memcpy(mem_alloc(sizeof *span), spans->data + spans->size, sizeof *span);
        entry_put_unanswered(entry, span);
        proposer_add(&broker->proposer, &(struct waiter){.done = on_logged, .context = span});
    }
}
