#include "broker/core/txn/half_senders.h"

#include <stdlib.h>

/* The most pairs of producer group and topic that are remembered per connection. A connection at
 * this limit may send to any topic, so it is never RANK_OTHER_TOPICS. */
enum { DESTINATIONS_MAX = 128 };

/* The hashes of a producer group and a topic. */
struct destination {
    uint64_t group;
    uint64_t topic;
};

struct half_sender {
    struct map_node channel_node;
    struct map_node host_node;
    uint64_t channel_id;
    uint64_t host_key;
    /* This sender is in by_host, because no newer connection has its address and port. */
    bool has_host;
    uint64_t sent; /* The number of half messages that the connection has sent. */
    /* The producer groups and topics that it has used, as struct destination. */
    struct buf destinations;
};

static uint64_t host_key_of(struct host host)
{
    return (uint64_t)host.address << 32 | host.port;
}

static struct half_sender *find_by_channel(const struct half_senders *senders, uint64_t id)
{
    struct map_node *node = map_find(&senders->by_channel, slice_of(&id, sizeof id));
    return node == NULL ? NULL : CONTAINER_OF(node, struct half_sender, channel_node);
}

static struct half_sender *find_by_host(const struct half_senders *senders, uint64_t key)
{
    struct map_node *node = map_find(&senders->by_host, slice_of(&key, sizeof key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct half_sender, host_node);
}

static void release_host(struct half_senders *senders, struct half_sender *sender)
{
    if (sender != NULL && sender->has_host) {
        map_remove(&senders->by_host, &sender->host_node);
        sender->has_host = false;
    }
}

static struct half_sender *sender_new(struct half_senders *senders, const struct channel *channel)
{
    struct half_sender *sender = mem_zalloc(sizeof *sender);
    sender->channel_id = channel->id;
    sender->host_key = host_key_of(channel->host);
    release_host(senders, find_by_host(senders, sender->host_key));
    sender->has_host = true;
    map_put(&senders->by_host, &sender->host_node,
            slice_of(&sender->host_key, sizeof sender->host_key));
    map_put(&senders->by_channel, &sender->channel_node,
            slice_of(&sender->channel_id, sizeof sender->channel_id));
    return sender;
}

static void sender_free(struct half_senders *senders, struct half_sender *sender)
{
    release_host(senders, sender);
    map_remove(&senders->by_channel, &sender->channel_node);
    buf_close(&sender->destinations);
    free(sender);
}

void half_senders_close(struct half_senders *senders)
{
    MAP_FOREACH(node, &senders->by_channel)
    {
        sender_free(senders, CONTAINER_OF(node, struct half_sender, channel_node));
    }
    map_close(&senders->by_channel);
    map_close(&senders->by_host);
}

static size_t destination_count(const struct half_sender *sender)
{
    return sender->destinations.size / sizeof(struct destination);
}

static enum rank rank_for(const struct half_sender *sender, struct destination wanted)
{
    const struct destination *known = (const struct destination *)sender->destinations.data;
    bool in_group = false;
    for (size_t i = 0; i < destination_count(sender); i++) {
        if (known[i].group == wanted.group && known[i].topic == wanted.topic) {
            return RANK_SAME_TOPIC;
        }
        in_group |= known[i].group == wanted.group;
    }
    return in_group && destination_count(sender) < DESTINATIONS_MAX ? RANK_OTHER_TOPICS
                                                                    : RANK_UNKNOWN;
}

void half_senders_note(struct half_senders *senders, const struct channel *channel,
                       struct slice group, struct slice topic)
{
    const struct destination destination = {map_hash(group), map_hash(topic)};
    struct half_sender *sender = find_by_channel(senders, channel->id);
    if (sender == NULL) {
        sender = sender_new(senders, channel);
    }
    sender->sent++;
    if (destination_count(sender) < DESTINATIONS_MAX &&
        rank_for(sender, destination) != RANK_SAME_TOPIC) {
        buf_put(&sender->destinations, &destination, sizeof destination);
    }
}

enum rank half_senders_rank(const struct half_senders *senders, const struct channel *channel,
                            struct slice group, struct slice topic)
{
    const struct half_sender *sender = find_by_channel(senders, channel->id);
    enum rank rank = sender == NULL
                         ? RANK_UNKNOWN
                         : rank_for(sender, (struct destination){map_hash(group), map_hash(topic)});
    // A gRPC producer joins one producer group per topic, named after the topic. So membership in
    // such a group shows that it sends to the topic.
    return rank == RANK_UNKNOWN && slice_equals(group, topic) ? RANK_SAME_TOPIC : rank;
}

bool half_senders_has(const struct half_senders *senders, const struct channel *channel)
{
    return find_by_channel(senders, channel->id) != NULL;
}

struct channel *half_senders_find(const struct half_senders *senders,
                                  const struct channels *channels, struct host host)
{
    const struct half_sender *sender = find_by_host(senders, host_key_of(host));
    return sender == NULL ? NULL : channels_find(channels, sender->channel_id);
}

/* The best rank that `sender` has for a topic to which `other` has sent in that group. */
static enum rank rank_beside(const struct half_sender *sender, const struct half_sender *other,
                             uint64_t group)
{
    const struct destination *known = (const struct destination *)other->destinations.data;
    enum rank best = RANKS;
    for (size_t i = 0; i < destination_count(other); i++) {
        enum rank rank = known[i].group == group ? rank_for(sender, known[i]) : RANKS;
        best = rank < best ? rank : best;
    }
    return best;
}

bool half_senders_find_unrelated(const struct half_senders *senders,
                                 const struct client_group *producers, size_t *steps,
                                 struct unrelated_senders *found)
{
    enum { SENDERS_MAX = 64, DESTINATIONS_COMPARED_MAX = 16 };
    struct side {
        const struct channel *channel;
        const struct half_sender *sender;
    } sides[SENDERS_MAX];
    uint64_t group = map_hash(name_slice(&producers->name));
    size_t count = 0;
    *steps += producers->member_count;
    LIST_FOREACH(at, &producers->members)
    {
        const struct channel *channel = CONTAINER_OF(at, struct membership, in_group)->channel;
        const struct half_sender *sender = find_by_channel(senders, channel->id);
        if (sender == NULL || rank_beside(sender, sender, group) == RANKS) {
            continue;
        }
        if (count == SENDERS_MAX || destination_count(sender) > DESTINATIONS_COMPARED_MAX) {
            return false;
        }
        sides[count++] = (struct side){channel, sender};
    }
    // Move the senders that share a topic with the first one, directly or indirectly, to the front.
    size_t related = count > 0;
    for (size_t i = 0; i < related; i++) {
        for (size_t k = related; k < count; k++) {
            *steps += destination_count(sides[i].sender);
            if (rank_beside(sides[k].sender, sides[i].sender, group) == RANK_SAME_TOPIC) {
                struct side moved = sides[k];
                sides[k] = sides[related];
                sides[related++] = moved;
            }
        }
    }
    if (related == count) {
        return false;
    }
    uint64_t sent[2] = {0};
    for (size_t i = 0; i < count; i++) {
        sent[i >= related] += sides[i].sender->sent / destination_count(sides[i].sender);
    }
    *found = (struct unrelated_senders){sides[0].channel, sides[related].channel,
                                        sent[0] < sent[1] ? sent[0] : sent[1]};
    return true;
}

void half_senders_sweep(struct half_senders *senders, const struct channels *channels)
{
    MAP_FOREACH(node, &senders->by_channel)
    {
        struct half_sender *sender = CONTAINER_OF(node, struct half_sender, channel_node);
        if (channels_find(channels, sender->channel_id) == NULL) {
            sender_free(senders, sender);
        }
    }
}
