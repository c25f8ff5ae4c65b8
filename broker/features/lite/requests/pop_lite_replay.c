/* Gives a replayed message of a lite topic only to a client that reads that lite topic.
 *
 * The message waits in its consumer group's retry topic, where only reading it reveals its lite
 * topic. If the wrong client pops it, the broker releases it with a mark that identifies the lite
 * topic. So the message is read in vain only once, and it still reaches a new owner of the lite
 * topic. A consumer of the whole parent topic accepts every mark.
 *
 * A mark's upper 32 bits come from the parent topic's pop_origin(), and its lower bits are an even
 * hash of the lite topic's name. The marks of ordinary topics are odd. */
#include "broker/core/hooks.h"

#include "broker/core/broker.h"
#include "broker/core/consume/pop_look.h"
#include "broker/features/lite/state/lite_state.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/message.h"
#include "common/remoting/properties.h"

#include <stdlib.h>

#define NAME_BITS UINT64_C(0xFFFFFFFF)

struct wanted {
    const struct machine *machine;
    uint64_t origin;
    bool all;
    const struct lite_client *client; /* The popping client, or NULL if it has no subscription. */
    /* The sorted marks of the client's lite topics. NULL until a marked message is found. */
    uint64_t *marks;
    size_t count;
};

static uint64_t mark_of(uint64_t origin, struct slice name)
{
    return (origin & ~NAME_BITS) | (map_hash(name) & (NAME_BITS - 1)) | 2;
}

static int compare_marks(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

static void list_marks(struct wanted *wanted)
{
    wanted->marks = mem_alloc((wanted->client->count + 1) * sizeof *wanted->marks);
    LIST_FOREACH(at, &wanted->client->subscriptions)
    {
        const struct lite_subscription *subscription =
            CONTAINER_OF(at, struct lite_subscription, in_client);
        if (lite_subscription_reads(wanted->machine, subscription)) {
            wanted->marks[wanted->count++] = mark_of(wanted->origin, subscription->name);
        }
    }
    qsort(wanted->marks, wanted->count, sizeof *wanted->marks, compare_marks);
}

static bool wants(void *context, uint64_t mark)
{
    struct wanted *wanted = context;
    if ((mark & 3) != 2 || wanted->all || wanted->client == NULL) {
        return (mark & 3) == 2 && wanted->all;
    }
    if (wanted->marks == NULL) {
        list_marks(wanted);
    }
    return bsearch(&mark, wanted->marks, wanted->count, sizeof mark, compare_marks) != NULL;
}

static const struct lite_client *client_of(const struct broker *broker, struct slice group,
                                           const struct lite_reader *reader)
{
    return lite_client_find(broker->machine, group, name_slice(&reader->parent),
                            name_slice(&reader->client));
}

uint32_t lite_replays_due(const struct broker *broker, struct slice group, struct slice topic,
                          int32_t queue_id, uint64_t origin, const struct lite_reader *reader,
                          uint32_t max, struct machine_popped *due, uint32_t count)
{
    struct wanted wanted = {
        .machine = broker->machine,
        .origin = origin,
        .all = reader == NULL || reader->client.size == 0,
    };
    wanted.client = wanted.all ? NULL : client_of(broker, group, reader);
    const struct origin_range range = {origin & ~NAME_BITS, origin | NAME_BITS, wants, &wanted};
    count = machine_popped_due_among(broker->machine, group, topic, queue_id, &range,
                                     broker_now_ms(broker), max, due, count);
    free(wanted.marks);
    return count;
}

uint64_t lite_replay_mark(const struct broker *broker, struct slice group,
                          const struct lite_reader *reader, struct slice stored)
{
    struct message message;
    struct slice parent;
    struct slice name;
    size_t size;
    if (reader->client.size == 0 || message_decode(stored, &message, &size) != STATUS_OK ||
        !properties_find(message.properties, PROPERTY_RETRY_TOPIC, &parent) ||
        !slice_equals(parent, name_slice(&reader->parent)) ||
        !properties_find(message.properties, PROPERTY_LITE_TOPIC, &name) ||
        !lite_name_valid(name)) {
        return 0;
    }
    const struct lite_subscription *subscription =
        lite_subscription_find(broker->machine, client_of(broker, group, reader), name);
    return subscription != NULL && lite_subscription_reads(broker->machine, subscription)
               ? 0
               : mark_of(pop_origin(parent), name);
}
