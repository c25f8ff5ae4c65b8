#include "broker/core/txn/respondents.h"

#include "broker/core/access/access.h"
#include "broker/core/broker.h"
#include "broker/core/txn/txn_service.h"
#include "broker/machine/state/feature.h"
#include "common/remoting/codes.h"

#include <stdlib.h>

/* The most transactions, and producers per transaction, whose rollback responses are tracked.
 * Beyond these limits a rollback does not count, so the transaction is checked again. */
enum { POLLS_MAX = 8192, DENIERS_MAX = 64 };

/* The rollback of a producer that has sent nothing is doubted only if transactionRollbackGrace is
 * at least this long. The value is just below that setting's default. */
enum { CAUTIOUS_GRACE_MS = 60000 };

enum poll_state {
    POLL_TO_PASS_ON, /* The check-back must still be sent to the next producer. */
    POLL_ASKED,      /* Nothing is left to do until a producer responds. */
    /* All producers said "rollback", but this leader is new and waits for others to connect. */
    POLL_UNANIMOUS,
};

/* The producers that have responded to one check-back with a rollback that does not count yet. */
struct poll {
    struct map_node node;
    uint64_t position;
    enum poll_state state;
    /* The channel to ask next, because a rollback may or may not have been its response; or 0. */
    uint64_t repeat_to;
    uint32_t denier_count;
    uint64_t deniers[DENIERS_MAX]; /* The channel ids of the producers that said "rollback". */
};

/* A transaction, and the producers that could be asked about it. */
struct inquiry {
    const struct broker *broker;
    /* The transaction's producer group; NULL if no member is connected. */
    const struct client_group *producers;
    struct slice group;
    struct slice topic; /* Empty if the topic is deleted. All producers then have the same rank. */
    /* The producers that have already said "rollback", and are skipped; or NULL. */
    const struct poll *poll;
    const struct channel *sender; /* The connection that sent the half message, or NULL. */
};

static struct poll *poll_find(const struct broker *broker, uint64_t position)
{
    struct map_node *node =
        map_find(&broker->txn->respondents.polls, slice_of(&position, sizeof position));
    return node == NULL ? NULL : CONTAINER_OF(node, struct poll, node);
}

/* Finds or creates the record of rollback responses for a transaction. Returns NULL if there are
 * too many records. */
static struct poll *poll_get(struct broker *broker, uint64_t position)
{
    struct map *polls = &broker->txn->respondents.polls;
    struct poll *poll = poll_find(broker, position);
    if (poll == NULL && polls->count < POLLS_MAX) {
        poll = mem_zalloc(sizeof *poll);
        poll->position = position;
        map_put(polls, &poll->node, slice_of(&poll->position, sizeof poll->position));
    }
    return poll;
}

/* Accepts NULL. */
static void poll_free(struct broker *broker, struct poll *poll)
{
    if (poll != NULL) {
        map_remove(&broker->txn->respondents.polls, &poll->node);
        free(poll);
    }
}

static bool has_denied(const struct poll *poll, const struct channel *client)
{
    for (uint32_t i = 0; poll != NULL && i < poll->denier_count; i++) {
        if (poll->deniers[i] == client->id) {
            return true;
        }
    }
    return false;
}

void respondents_reset(struct broker *broker)
{
    struct respondents *respondents = &broker->txn->respondents;
    MAP_FOREACH(node, &respondents->polls)
    {
        poll_free(broker, CONTAINER_OF(node, struct poll, node));
    }
    map_close(&respondents->polls);
    respondents->led_since_ms = broker_now_ms(broker);
}

void respondents_sweep(struct broker *broker)
{
    MAP_FOREACH(node, &broker->txn->respondents.polls)
    {
        struct poll *poll = CONTAINER_OF(node, struct poll, node);
        const struct transaction *half = machine_transaction_find(broker->machine, poll->position);
        if (half == NULL || half->state != TRANSACTION_PENDING) {
            poll_free(broker, poll);
        }
    }
}

/* --- Ranks -------------------------------------------------------------------------------- */

static struct slice topic_of(const struct transaction *transaction)
{
    return transaction->topic == NULL ? slice_text("") : name_slice(&transaction->topic->name);
}

static struct inquiry inquiry_of(const struct broker *broker, const struct transaction *transaction,
                                 struct slice topic)
{
    struct slice group = name_slice(&transaction->group->name);
    return (struct inquiry){.broker = broker,
                            .producers = channels_group(&broker->channels, MEMBER_PRODUCER, group),
                            .group = group,
                            .topic = topic};
}

/* Iterates over the producer group. Returns the first member if `member` is NULL, and NULL after
 * the last. */
static const struct membership *member_after(const struct inquiry *inquiry,
                                             const struct membership *member)
{
    if (inquiry->producers == NULL) {
        return NULL;
    }
    const struct list *head = &inquiry->producers->members;
    struct list *next = member == NULL ? head->next : member->in_group.next;
    return next == head ? NULL : CONTAINER_OF(next, struct membership, in_group);
}

/* Returns the channel that represents a member's client. A client that also consumes has a
 * connection to each replica. Its connection to the leader has seen its sends, so that one is
 * preferred. */
static const struct channel *client_of(const struct inquiry *inquiry,
                                       const struct membership *member)
{
    const struct channel *own = member->channel;
    const struct channel *direct =
        own->via == NULL
            ? NULL
            : channels_find_client(&inquiry->broker->channels, name_slice(&member->client_id));
    return direct != NULL && direct->via == NULL && direct->host.address == own->host.address
               ? direct
               : own;
}

static enum rank rank_of_channel(const struct inquiry *inquiry, const struct channel *channel)
{
    if (inquiry->topic.size == 0) {
        return RANK_UNKNOWN;
    }
    return half_senders_rank(&inquiry->broker->txn->senders, channel, inquiry->group,
                             inquiry->topic);
}

static enum rank rank_of(const struct inquiry *inquiry, const struct membership *member)
{
    if (member->channel == inquiry->sender) {
        return RANK_SENDER;
    }
    enum rank own = rank_of_channel(inquiry, member->channel);
    return own == RANK_UNKNOWN ? rank_of_channel(inquiry, client_of(inquiry, member)) : own;
}

/* Whether the member may publish to the topic. Anyone may join a producer group, but a check-back
 * reveals the message and invites a decision, so it needs this right. */
static bool may_decide(const struct inquiry *inquiry, const struct membership *member)
{
    return inquiry->topic.size == 0 ||
           access_allows_topic(inquiry->broker, &member->channel->principal,
                               REQUEST_END_TRANSACTION, ACL_PUB, inquiry->topic);
}

static bool may_ask(const struct inquiry *inquiry, const struct membership *member)
{
    const struct channels *channels = &inquiry->broker->channels;
    const struct channel *client = client_of(inquiry, member);
    bool has_shorter_way = client != member->channel && channel_writable(channels, client);
    return !has_shorter_way && channel_writable(channels, member->channel) &&
           !has_denied(inquiry->poll, client) && may_decide(inquiry, member);
}

/* --- Whom to ask -------------------------------------------------------------------------- */

bool respondents_exist(const struct broker *broker, const struct transaction *transaction,
                       struct slice topic)
{
    const struct inquiry inquiry = inquiry_of(broker, transaction, topic);
    for (const struct membership *member = NULL;
         (member = member_after(&inquiry, member)) != NULL;) {
        if (may_ask(&inquiry, member)) {
            return true;
        }
    }
    return false;
}

/* Finds the sender by the message's born host, which is the address and port of its connection. A
 * message has no client id. */
struct channel *respondents_sender(const struct broker *broker,
                                   const struct transaction *transaction,
                                   const struct message *half)
{
    const struct inquiry inquiry = inquiry_of(broker, transaction, half->topic);
    for (const struct membership *member = NULL;
         (member = member_after(&inquiry, member)) != NULL;) {
        const struct host *host = &member->channel->host;
        if (host->address == half->born_host.address && host->port == half->born_host.port) {
            return member->channel;
        }
    }
    // The sender may not be a member yet, because a client can send for half a minute before its
    // first heartbeat.
    return half_senders_find(&broker->txn->senders, &broker->channels, half->born_host);
}

/* Chooses a producer to ask. Successive values of `turn` rotate through the ranks that have
 * members, and through the members of each rank. Producers of other topics are skipped if a
 * producer of this topic can be asked. `spread` varies the choice between transactions, to share
 * the load. */
static struct channel *pick(const struct inquiry *inquiry, uint32_t turn, uint64_t spread)
{
    size_t counts[RANKS] = {0};
    for (const struct membership *member = NULL;
         (member = member_after(inquiry, member)) != NULL;) {
        counts[rank_of(inquiry, member)] += may_ask(inquiry, member);
    }
    if (counts[RANK_SENDER] + counts[RANK_SAME_TOPIC] > 0) {
        counts[RANK_OTHER_TOPICS] = 0;
    }
    enum rank present[RANKS];
    uint32_t present_count = 0;
    for (enum rank rank = RANK_SENDER; rank < RANKS; rank++) {
        if (counts[rank] > 0) {
            present[present_count++] = rank;
        }
    }
    if (present_count == 0) {
        return NULL;
    }
    enum rank rank = present[turn % present_count];
    size_t place = (spread + turn / present_count) % counts[rank];
    struct channel *chosen = NULL;
    for (const struct membership *member = NULL;
         (member = member_after(inquiry, member)) != NULL;) {
        if (chosen == NULL && rank_of(inquiry, member) == rank && may_ask(inquiry, member) &&
            place-- == 0) {
            chosen = member->channel;
        }
    }
    ASSERT(chosen != NULL);
    return chosen;
}

/* Gives a client's connection to the leader the time at which it joined through a follower, if that
 * was earlier. After a leader transfer the direct connection is new, but the client is not. */
static void backdate(const struct channel *client, const struct membership *member)
{
    LIST_FOREACH(at, &client->memberships)
    {
        struct membership *direct = CONTAINER_OF(at, struct membership, in_channel);
        if (direct->group == member->group && member->joined_ms < direct->joined_ms) {
            direct->joined_ms = member->joined_ms;
        }
    }
}

/* Sets the inquiry's sender, and records its topic, because the leader does not see sends that go
 * through a follower. A client that sent there but is also connected to the leader is asked
 * directly, so that connection inherits the rank. Otherwise its rollback would never count. */
static void learn_senders(struct broker *broker, struct inquiry *inquiry,
                          const struct channel *sender)
{
    struct half_senders *senders = &broker->txn->senders;
    inquiry->sender = sender;
    if (sender != NULL) {
        half_senders_note(senders, sender, inquiry->group, inquiry->topic);
    }
    for (const struct membership *member = NULL;
         (member = member_after(inquiry, member)) != NULL;) {
        const struct channel *client = client_of(inquiry, member);
        if (rank_of_channel(inquiry, member->channel) == RANK_SAME_TOPIC &&
            rank_of_channel(inquiry, client) != RANK_SAME_TOPIC) {
            half_senders_note(senders, client, inquiry->group, inquiry->topic);
        }
        backdate(client, member);
        if (member->channel == sender) {
            inquiry->sender = client;
        }
    }
}

struct channel *respondents_pick(struct broker *broker, const struct transaction *transaction,
                                 const struct message *half)
{
    struct inquiry inquiry = inquiry_of(broker, transaction, half->topic);
    learn_senders(broker, &inquiry, respondents_sender(broker, transaction, half));
    poll_free(broker, poll_find(broker, transaction->position));
    uint64_t spread = (uint64_t)transaction->half_offset;
    // A check-back that can make a provisional rollback final goes to the best-ranked producers
    // again.
    return transaction_awaits_confirmation(transaction)
               ? pick(&inquiry, 0, spread + transaction->attempts)
               : pick(&inquiry, transaction->attempts, spread);
}

struct channel *respondents_pick_next(struct broker *broker, const struct transaction *transaction,
                                      const struct message *half)
{
    struct poll *poll = poll_find(broker, transaction->position);
    if (poll == NULL || poll->state != POLL_TO_PASS_ON) {
        return NULL;
    }
    poll->state = POLL_ASKED;
    struct inquiry inquiry = inquiry_of(broker, transaction, half->topic);
    inquiry.poll = poll;
    learn_senders(broker, &inquiry, respondents_sender(broker, transaction, half));
    uint64_t repeat_to = poll->repeat_to;
    poll->repeat_to = 0;
    for (const struct membership *member = NULL;
         (member = member_after(&inquiry, member)) != NULL;) {
        if (member->channel->id == repeat_to && may_ask(&inquiry, member)) {
            return member->channel;
        }
    }
    return pick(&inquiry, 0, (uint64_t)transaction->half_offset + transaction->attempts);
}

uint32_t respondents_find_passed(const struct broker *broker, uint32_t max,
                                 const struct transaction **passed)
{
    uint32_t count = 0;
    MAP_FOREACH(node, &broker->txn->respondents.polls)
    {
        const struct poll *poll = CONTAINER_OF(node, struct poll, node);
        const struct transaction *half =
            count < max && poll->state == POLL_TO_PASS_ON
                ? machine_transaction_find(broker->machine, poll->position)
                : NULL;
        if (half != NULL && half->state == TRANSACTION_PENDING && half->claim == CLAIM_NONE) {
            passed[count++] = half;
        }
    }
    return count;
}

/* --- Whose rollback counts ---------------------------------------------------------------- */

/* Counts of the connected producers that may decide a transaction, including those that are not
 * reading their socket just now. */
struct census {
    size_t ranks[RANKS];
    /* The producers of RANK_UNKNOWN that may be the original sender after a restart. */
    size_t newcomers;
    size_t unheard; /* The producers that have not said "rollback" yet. */
    /* The channel that represents the producer that says "rollback" now. */
    const struct channel *speaker;
    enum rank speaker_rank; /* The rank of the producer that says "rollback" now. */
};

static uint64_t grace_ms_of(const struct broker *broker)
{
    return machine_feature_level(broker->machine) < FEATURE_LEVEL_4
               ? 0
               : live_transaction_rollback_grace_ms(&broker->live);
}

/* Whether a producer that has sent nothing may be taken for another service. With a short
 * transactionRollbackGrace it is not, because the operator then wants quick rollbacks, even from an
 * instance that only checks. */
static bool is_cautious(const struct inquiry *inquiry)
{
    return inquiry->topic.size > 0 && grace_ms_of(inquiry->broker) >= CAUTIOUS_GRACE_MS;
}

/* Whether a producer joined before the half message was stored, and so cannot be its restarted
 * sender. It may be another service whose sends all go to other broker groups.
 *
 * The test does not apply to an earlier leader's half message, which the producer may have sent
 * itself. */
static bool is_bystander(const struct inquiry *inquiry, const struct membership *member,
                         const struct transaction *transaction)
{
    const struct broker *broker = inquiry->broker;
    uint64_t joined_ms = member->joined_ms;
    // Use the client's earliest time of joining, because it joins anew through each follower that
    // restarts.
    LIST_FOREACH(at, &client_of(inquiry, member)->memberships)
    {
        const struct membership *direct = CONTAINER_OF(at, struct membership, in_channel);
        if (direct->group == member->group && direct->joined_ms < joined_ms) {
            joined_ms = direct->joined_ms;
        }
    }
    uint64_t member_for_ms = clock_monotonic_ms(broker->ports->clock) - joined_ms;
    return is_cautious(inquiry) &&
           transaction->stored_ms >= broker->txn->respondents.led_since_ms &&
           transaction->stored_ms + member_for_ms > broker_now_ms(broker);
}

/* A producer group has a schedule for each topic of its open and recently decided transactions. */
static bool has_other_topics(const struct transaction *transaction)
{
    return transaction->group->schedules.count > 1;
}

/* Counts the producers that may decide the transaction. `speaker` is the one that says "rollback"
 * now, or NULL. */
static struct census take_census(const struct inquiry *inquiry,
                                 const struct transaction *transaction,
                                 const struct channel *speaker)
{
    struct census census = {.speaker = speaker, .speaker_rank = RANK_UNKNOWN};
    if (speaker != NULL) {
        census.speaker_rank = rank_of_channel(inquiry, speaker);
    }
    for (const struct membership *member = NULL;
         (member = member_after(inquiry, member)) != NULL;) {
        if (speaker != NULL && member->channel == speaker) {
            census.speaker = client_of(inquiry, member);
            census.speaker_rank = rank_of(inquiry, member);
        }
    }
    for (const struct membership *member = NULL;
         (member = member_after(inquiry, member)) != NULL;) {
        const struct channel *client = client_of(inquiry, member);
        if (may_decide(inquiry, member)) {
            enum rank rank = rank_of(inquiry, member);
            census.ranks[rank]++;
            census.newcomers += rank == RANK_UNKNOWN && !is_bystander(inquiry, member, transaction);
            census.unheard += client != census.speaker && !has_denied(inquiry->poll, client);
        }
    }
    census.newcomers += speaker != NULL && member_after(inquiry, NULL) == NULL &&
                        census.speaker_rank == RANK_UNKNOWN;
    // If the log shows that this producer group also sends to other topics, then a producer that
    // has sent nothing may belong to that other service.
    if (is_cautious(inquiry) && has_other_topics(transaction)) {
        census.newcomers = 0;
    }
    return census;
}

static bool is_inherited(const struct broker *broker, const struct transaction *transaction)
{
    return transaction->stored_ms < broker->txn->respondents.led_since_ms;
}

/* Whether this leader is too new to accept a rollback from unknown producers. After a failover, an
 * idle producer needs up to a minute to find the new leader, and another service may get there
 * first. An early first rollback need not wait, because it is provisional and a commit by
 * check-back still overrides it. */
static bool is_too_soon(const struct broker *broker, const struct transaction *transaction)
{
    uint64_t grace_ms = grace_ms_of(broker);
    bool binds = transaction->notes.provisional_ms != 0 ||
                 broker_now_ms(broker) >= transaction->stored_ms + grace_ms;
    return binds && is_inherited(broker, transaction) &&
           clock_monotonic_ms(broker->ports->clock) - broker->led_since_ms < grace_ms;
}

/* An upper bound of the attempts that rechecks and resends have reset. A reset below feature level
 * 5 was not counted, so this assumes one round of checks at the default settings for it. */
static uint32_t reset_attempts_of(const struct transaction *transaction)
{
    bool is_uncounted = transaction->notes.reset_attempts == 0 && transaction->decided_ms != 0 &&
                        transaction->last_check_ms != 0;
    return (is_uncounted ? 2U : transaction->notes.reset_attempts) * RESET_ATTEMPTS_UNIT;
}

struct sent_check respondents_describe_check(const struct broker *broker,
                                             const struct transaction *transaction,
                                             const struct channel *asked)
{
    const struct inquiry inquiry = inquiry_of(broker, transaction, topic_of(transaction));
    // Each attempt leaves at most one check-back open, and the last one may not have been logged.
    uint32_t open_max = reset_attempts_of(transaction) + transaction->attempts + 1;
    return (struct sent_check){.position = transaction->position,
                               .channel_id = asked->id,
                               .is_trusted = rank_of_channel(&inquiry, asked) == RANK_SAME_TOPIC,
                               .inherited = is_inherited(broker, transaction) ? open_max : 0};
}

static uint64_t identity_of(const struct broker *broker, const struct channel *speaker)
{
    bool is_known =
        !list_empty(&speaker->memberships) || half_senders_has(&broker->txn->senders, speaker);
    return is_known ? speaker->id : ANONYMOUS_CHANNEL;
}

/* The log time since which a rollback has had its present effect. It is provisional when checks
 * begin, and binds once a grace has ended. */
static uint64_t stage_of(const struct broker *broker, const struct transaction *transaction)
{
    uint64_t begun_ms =
        transaction->decided_ms != 0 ? transaction->decided_ms : transaction->stored_ms;
    uint64_t binds_ms = transaction->notes.provisional_ms != 0 ? transaction->notes.provisional_ms
                                                               : begun_ms + grace_ms_of(broker);
    return broker_now_ms(broker) >= binds_ms ? binds_ms : begun_ms;
}

/* Returns the producer whose rollback arrived on `speaker`. Returns NULL if it has disconnected, or
 * if it is unclear who responded. A pending transaction is then checked again. */
static const struct channel *find_denier(struct broker *broker, const struct channel *speaker,
                                         const struct transaction *transaction)
{
    uint64_t position = transaction->position;
    uint64_t identity = identity_of(broker, speaker);
    open_checks_set_stage(&broker->txn->open_checks, position, stage_of(broker, transaction));
    const struct check_author author =
        open_checks_take(&broker->txn->open_checks, position, identity, DECISION_ROLLBACK);
    if (identity != ANONYMOUS_CHANNEL || author.channel_id == ANONYMOUS_CHANNEL) {
        return speaker;
    }
    // Former leaders may have left any number of check-backs open, so asking again proves nothing.
    if (transaction->notes.reset_attempts == RESET_ATTEMPTS_UNKNOWN &&
        is_inherited(broker, transaction)) {
        return NULL;
    }
    const struct channel *denier =
        author.is_certain ? channels_find(&broker->channels, author.channel_id) : NULL;
    struct poll *poll = denier == NULL ? poll_get(broker, position) : NULL;
    if (poll != NULL) {
        poll->state = POLL_TO_PASS_ON;
        poll->repeat_to = author.channel_id;
    }
    return denier;
}

void respondents_take_unknown(struct broker *broker, const struct channel *speaker,
                              uint64_t position)
{
    (void)open_checks_take(&broker->txn->open_checks, position, identity_of(broker, speaker),
                           DECISION_UNKNOWN);
}

bool respondents_take_denial(struct broker *broker, const struct channel *speaker,
                             const struct transaction *transaction)
{
    ASSERT(broker_leads(broker));
    speaker = find_denier(broker, speaker, transaction);
    if (speaker == NULL) {
        return false;
    }
    struct inquiry inquiry = inquiry_of(broker, transaction, topic_of(transaction));
    inquiry.poll = poll_find(broker, transaction->position);
    const struct census census = take_census(&inquiry, transaction, speaker);
    bool unanimous =
        census.unheard == 0 && census.ranks[RANK_SAME_TOPIC] == 0 && census.newcomers > 0;
    if (census.speaker_rank == RANK_SAME_TOPIC ||
        (unanimous && !is_too_soon(broker, transaction))) {
        poll_free(broker, poll_find(broker, transaction->position));
        return true;
    }
    struct poll *poll = poll_get(broker, transaction->position);
    if (poll != NULL && poll->denier_count < DENIERS_MAX && !has_denied(poll, census.speaker)) {
        poll->deniers[poll->denier_count++] = census.speaker->id;
        poll->state = unanimous            ? POLL_UNANIMOUS
                      : census.unheard > 0 ? POLL_TO_PASS_ON
                                           : POLL_ASKED;
    }
    return false;
}

bool respondents_await_latecomers(const struct broker *broker,
                                  const struct transaction *transaction)
{
    const struct poll *poll = poll_find(broker, transaction->position);
    return poll != NULL && poll->state == POLL_UNANIMOUS;
}

bool respondents_are_unrelated(const struct broker *broker, const struct transaction *transaction)
{
    if (transaction->topic == NULL) {
        return false;
    }
    const struct inquiry inquiry =
        inquiry_of(broker, transaction, name_slice(&transaction->topic->name));
    const struct census census = take_census(&inquiry, transaction, NULL);
    return census.unheard > 0 && census.ranks[RANK_SAME_TOPIC] == 0 && census.newcomers == 0;
}
