#include "broker/core/progress/positions.h"

#include "broker/core/broker.h"
#include "broker/core/channel/request_rejection.h"
#include "broker/core/progress/recent.h"
#include "common/base/min_max.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/codes.h"
#include "common/remoting/error_form.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* How long after a consumer group's JOIN operation all its members are trusted. Until then, a
     * member that has not found this broker yet may still hold the queue at an old offset. Clients
     * refresh their routes every 30 s. */
    SETTLE_MS = LIMITS_PICK(120000, 3000),
    NEW_WATCH_MS = 5 * SETTLE_MS,
    JOIN_AGAIN_MS = 5000,
    JOIN_SIZE_ABOUT = 64,
    PULL_LITE = 16,
};

/* Set in the id of a watch (a period of checking consumers' offsets) that exists only in this
 * replica's memory, and not in the log. */
#define LOCAL_WATCH (UINT64_C(1) << 63)

struct positions {
    /* The deleted or missing topics, by name, with an enum reach. A missing one also has a note for
     * each consumer group that had an offset in it. These notes never expire. */
    struct recent absent;
    /* The topics and consumer groups whose offsets only this replica checks, by name. Each note
     * holds the watch's id, the log's time at its start, and an enum reach. */
    struct recent watches;
    /* What each connection has shown about its offset (enum evidence), by watch, queue, connection
     * and consumer group. */
    struct recent evidence;
    uint64_t watch_count;
};

/* The consumer groups to which a topic's watch applies. */
enum reach {
    REACH_NOTED, /* Those that had an offset in the topic while it was missing. */
    REACH_ALL,
};

/* What is known about whether a connection's offset dates from after the queue's offsets were
 * reused. It is the state of a struct note, whose number is the offset concerned. */
enum evidence {
    EVIDENCE_TOLD,  /* The broker told the connection the noted offset. */
    EVIDENCE_SEEKS, /* The connection has asked for the queue's first offset, as a seek does. */
    /* The consumer was sent back from the noted offset, and has not followed yet. */
    EVIDENCE_REWOUND,
    EVIDENCE_DEAF, /* The consumer was sent back from the noted offset twice in a row. */
    /* The consumer reads at a trusted offset, but its offset file may still have the noted old
     * one. */
    EVIDENCE_READS,
    EVIDENCE_JOINED, /* The log records that the consumer's offset is trusted. */
};

/* Replaces the consumer group's name in the key under which the result of a search by time is
 * noted. No consumer group has this name. */
#define SEARCH " search"

static uint64_t now_of(const struct broker *broker)
{
    return clock_monotonic_ms(broker->ports->clock);
}

/* --- Watches -------------------------------------------------------------------------------- */

static uint64_t pair_hash(struct slice first, struct slice second)
{
    return (map_hash(first) * 31) ^ map_hash(second);
}

/* No topic has a space in its name. */
static uint64_t group_hash(struct slice group)
{
    return pair_hash(slice_text(" group"), group);
}

static struct note *watch_locally(struct broker *broker, uint64_t name_hash, enum reach reach)
{
    struct positions *positions = broker->positions;
    struct note *note = recent_put(&positions->watches, name_hash, now_of(broker));
    note->number = (int64_t)++positions->watch_count;
    note->time_ms = machine_clock_ms(broker->machine);
    note->state = (int)reach;
    return note;
}

void positions_on_topic_absent(struct broker *broker, struct slice group, struct slice topic)
{
    struct recent *absent = &broker->positions->absent;
    if (recent_peek(absent, map_hash(topic)) == NULL) {
        recent_put(absent, map_hash(topic), now_of(broker))->state = REACH_NOTED;
    }
    recent_put(absent, pair_hash(group, topic), now_of(broker));
}

void positions_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted)
{
    struct recent *absent = &broker->positions->absent;
    uint64_t key = map_hash(name_slice(&topic->name));
    const struct note *note = recent_peek(absent, key);
    if (deleted) {
        recent_put(absent, key, now_of(broker))->state = REACH_ALL;
    } else if (note != NULL) {
        watch_locally(broker, key, (enum reach)note->state);
        (void)recent_take(absent, key);
    }
}

void positions_on_queue_gone(struct broker *broker, struct slice parent, struct slice name)
{
    watch_locally(broker, pair_hash(parent, name), REACH_ALL);
}

bool positions_watch_group(struct broker *broker, struct slice group)
{
    if (recent_find(&broker->positions->watches, group_hash(group), now_of(broker)) != NULL) {
        return false;
    }
    // The log's time may still be that of a FORK, which would then supersede this watch.
    watch_locally(broker, group_hash(group), REACH_ALL)->time_ms = broker_now_ms(broker);
    return true;
}

/* Returns the id of this replica's in-memory watch on a name, or 0 if there is none or it does not
 * apply to the consumer group. A watch in the log that began at the same time or later supersedes
 * it. */
static int64_t local_watch(const struct broker *broker, const struct fork_watch *logged,
                           const struct position *at, uint64_t name_hash)
{
    const struct positions *positions = broker->positions;
    const struct note *note = recent_find(&positions->watches, name_hash, now_of(broker));
    if (note == NULL || note->time_ms + FORK_WATCH_MS <= logged->until_ms) {
        return 0;
    }
    bool applies = note->state == REACH_ALL || at->group.size == 0 ||
                   recent_peek(&positions->absent, pair_hash(at->group, at->topic)) != NULL;
    return applies ? note->number : 0;
}

/* Without a consumer group, returns the watch that applies to any. */
static struct fork_watch watch_of(const struct broker *broker, const struct position *at)
{
    struct fork_watch watch = {};
    struct slice parent;
    struct slice name;
    (void)machine_fork_watch(broker->machine, at->topic, at->queue_id, &watch);
    if (broker->positions->watches.notes.count == 0) {
        return watch;
    }
    int64_t local = local_watch(broker, &watch, at, map_hash(at->topic));
    if (lmq_topic_parse(at->topic, &parent, &name)) {
        local = i64_max(local, local_watch(broker, &watch, at, pair_hash(parent, name)));
        local = i64_max(local, local_watch(broker, &watch, at, pair_hash(parent, slice_text(""))));
    }
    // A consumer group's own watch knows no end of the queue, so it needs the stored offset.
    int64_t own = at->stored < 0 ? 0 : local_watch(broker, &watch, at, group_hash(at->group));
    if (own > local) {
        return (struct fork_watch){.id = LOCAL_WATCH | (uint64_t)own, .kept_end = at->stored};
    }
    return local == 0 ? watch : (struct fork_watch){.id = LOCAL_WATCH | (uint64_t)local};
}

uint64_t position_watch_id(const struct broker *broker, struct slice topic)
{
    return watch_of(broker,
                    &(struct position){.group = slice_text(""), .topic = topic, .stored = -1})
        .id;
}

bool position_watch_is_new(const struct broker *broker, struct slice topic)
{
    const struct fork_watch watch =
        watch_of(broker, &(struct position){.group = slice_text(""), .topic = topic, .stored = -1});
    return (watch.id & LOCAL_WATCH) != 0 ||
           (watch.id != 0 && broker_now_ms(broker) + FORK_WATCH_MS < watch.until_ms + NEW_WATCH_MS);
}

/* --- Evidence ------------------------------------------------------------------------------- */

static uint64_t evidence_key(const struct fork_watch *watch, const struct position *at,
                             struct slice group)
{
    return fork_join_key(watch->id, at->topic, at->queue_id, group,
                         slice_of(&at->channel->id, sizeof at->channel->id));
}

static const struct note *evidence_of(const struct broker *broker, const struct fork_watch *watch,
                                      const struct position *at, struct slice group)
{
    return recent_find(&broker->positions->evidence, evidence_key(watch, at, group),
                       now_of(broker));
}

void position_note_told(struct broker *broker, const struct position *at, int32_t code)
{
    const struct fork_watch watch = watch_of(broker, at);
    if (watch.id == 0) {
        return;
    }
    struct slice group =
        code == REQUEST_SEARCH_OFFSET_BY_TIMESTAMP ? slice_text(SEARCH) : at->group;
    struct note *note =
        recent_put(&broker->positions->evidence, evidence_key(&watch, at, group), now_of(broker));
    if (code == REQUEST_GET_MIN_OFFSET) {
        note->state = EVIDENCE_SEEKS;
    } else {
        note->number = at->offset;
    }
}

/* Whether the consumer got its offset from this broker, and so can be trusted. That holds if it was
 * told exactly this offset, and broadcasts or has no stored offset. A consumer with a stored offset
 * may have asked only to show its lag, at a moment when the queue's end equaled its outdated
 * offset. Java's lite consumer is also trusted if it asked for the first offset, which it does only
 * to seek. */
static bool was_told(const struct broker *broker, const struct fork_watch *watch,
                     const struct position *at, bool broadcasts)
{
    const struct note *end = evidence_of(broker, watch, at, slice_text(""));
    const struct note *found = evidence_of(broker, watch, at, slice_text(SEARCH));
    if (end != NULL && at->puller.lite && end->state == EVIDENCE_SEEKS) {
        return true;
    }
    return ((found != NULL && found->number == at->offset) ||
            (end != NULL && end->number == at->offset)) &&
           (at->stored < 0 || broadcasts);
}

struct puller puller_of(const struct command *pull, int32_t sys_flag)
{
    struct slice file;
    return (struct puller){(sys_flag & PULL_LITE) != 0,
                           command_find(pull, FIELD_OFFSETS_FILE, &file) ? map_hash(file) : 0};
}

static const struct name *client_of(const struct channel *channel,
                                    const struct client_group *members)
{
    LIST_FOREACH(node, &channel->memberships)
    {
        const struct membership *member = CONTAINER_OF(node, struct membership, in_channel);
        if (member->group == members) {
            return &member->client_id;
        }
    }
    return NULL;
}

/* Returns the key under which a JOIN operation records a client, or the whole consumer group if
 * `client` is NULL. The key includes the address, because containers on different hosts can share a
 * client id but have separate offsets. In libraftmq's id the part after "@" changes with every
 * start, so its offset file is used instead. */
static uint64_t join_key(uint64_t watch_id, const struct position *at, const struct name *client)
{
    const struct host *host = &at->channel->host;
    struct buf who = {};
    if (client != NULL) {
        size_t size = at->puller.file == 0 ? strlen(client->text) : strcspn(client->text, "@");
        buf_printf(&who, "%" PRIu32 " %s %.*s %" PRIu64, host->address,
                   host->name == NULL ? "" : host->name, (int)size, client->text, at->puller.file);
    }
    uint64_t key = fork_join_key(watch_id, at->topic, at->queue_id, at->group,
                                 client == NULL ? slice_text("") : buf_slice(&who));
    buf_close(&who);
    return key;
}

/* Lowers the trusted end of the queue for a consumer that also missed the previous reuse of offsets
 * (fork), because its offsets date from before that one. */
static void mind_earlier_fork(const struct broker *broker, const struct position *at,
                              const struct name *client, struct fork_watch *watch)
{
    if (watch->earlier_id != 0 &&
        machine_fork_joined_ms(broker->machine, join_key(watch->earlier_id, at, client)) == 0) {
        watch->kept_end = watch->earliest_end;
    }
}

/* Whether a JOIN operation in the log shows that the consumer's offsets can be trusted. `client` is
 * NULL unless the client keeps its own offsets. */
static bool has_joined(const struct broker *broker, const struct position *at,
                       const struct name *client, struct position_judgment *judgment)
{
    const struct machine *machine = broker->machine;
    uint64_t id = judgment->watch.id;
    if ((id & LOCAL_WATCH) != 0) {
        return false;
    }
    uint64_t key = join_key(id, at, NULL);
    uint64_t joined_ms = machine_fork_joined_ms(machine, key);
    judgment->joins[0] = joined_ms == 0 ? key : 0;
    if (client == NULL) {
        return joined_ms != 0 && joined_ms + SETTLE_MS <= broker_now_ms(broker);
    }
    key = join_key(id, at, client);
    judgment->joins[1] = machine_fork_joined_ms(machine, key) == 0 ? key : 0;
    // The client's offset file may still hold an offset from which it was sent back. A separate
    // JOIN marks each such offset.
    key += 1 + (uint64_t)at->offset;
    bool old = machine_fork_joined_ms(machine, key) != 0;
    judgment->old_offset_key = old ? 0 : key;
    return judgment->joins[1] == 0 && !old;
}

/* --- Judging -------------------------------------------------------------------------------- */

struct position position_in_queue(const struct broker *broker, const struct channel *channel,
                                  struct slice group, struct slice topic, int32_t queue_id,
                                  int64_t offset)
{
    struct position at = {channel, group, topic, queue_id, offset, .stored = -1};
    if (broker->positions->watches.notes.count > 0 || position_watch_id(broker, topic) != 0) {
        const struct queue *queue = machine_queue_find(broker->machine, topic, queue_id);
        at.first = queue == NULL ? 0 : queue->offset_first;
        (void)machine_offset_find(broker->machine, group, topic, queue_id, &at.stored);
    }
    return at;
}

/* Returns the highest offset at which the consumer skips no message. A stored offset takes
 * precedence over the end of the messages that survived, because the lost part of the log may have
 * recreated the topic, or reused offsets once more. */
static int64_t safe_end(const struct position *at, const struct fork_watch *watch)
{
    return i64_max(at->stored >= 0 ? at->stored : watch->kept_end, at->first);
}

/* Returns the offset to which a consumer is sent back. The consumer drops the messages that it
 * holds unconsumed, so it returns to its last commit. */
static int64_t target_of(const struct position *at, const struct fork_watch *watch, int64_t commit)
{
    int64_t last = commit > 0 && commit < watch->kept_end ? commit : watch->kept_end;
    return i64_max(at->stored >= 0 ? at->stored : last, at->first);
}

struct position_judgment position_judge(const struct broker *broker, const struct position *at,
                                        int64_t commit, bool waits)
{
    struct position_judgment judgment = {.watch = watch_of(broker, at)};
    const struct fork_watch *watch = &judgment.watch;
    const struct client_group *members =
        watch->id == 0 ? NULL : channels_group(&broker->channels, MEMBER_CONSUMER, at->group);
    bool maybe_tool = members == NULL && commit < 0 && !waits;
    bool bare = maybe_tool && at->stored < 0;
    if (watch->id == 0 || group_is_system(at->group)) {
        return judgment;
    }
    const struct note *shown = evidence_of(broker, watch, at, at->group);
    judgment.verdict = POSITION_TRUSTED;
    if (shown != NULL && shown->state == EVIDENCE_JOINED) {
        return judgment;
    }
    bool broadcasts = members != NULL && members->message_model == MODEL_BROADCASTING;
    const struct name *client = broadcasts ? client_of(at->channel, members) : NULL;
    if (broadcasts && client == NULL) {
        judgment.verdict = POSITION_UNKNOWN;
        return judgment;
    }
    // A reader with neither a heartbeat nor a stored offset is identified by its address alone, and
    // proves nothing about the members of its consumer group.
    static const struct name nameless = {};
    client = bare ? &nameless : client;
    mind_earlier_fork(broker, at, client, &judgment.watch);
    int64_t kept_end = i64_max(watch->kept_end, at->first);
    judgment.only_here = !has_joined(broker, at, client, &judgment);
    judgment.joins[0] = maybe_tool ? 0 : judgment.joins[0];
    if (!judgment.only_here || at->offset <= (broadcasts ? kept_end : safe_end(at, watch)) ||
        (shown != NULL && shown->state == EVIDENCE_READS) ||
        was_told(broker, watch, at, broadcasts)) {
        return judgment;
    }
    // libraftmq never accepts a lower offset from a "nothing matched" response. So a consumer that
    // has ignored two of them is told that its offset has moved.
    bool deaf = shown != NULL && shown->state == EVIDENCE_DEAF && shown->number == at->offset;
    judgment.verdict = broadcasts && !deaf ? POSITION_REWOUND : POSITION_MOVED;
    judgment.target = broadcasts ? kept_end : target_of(at, watch, commit);
    return judgment;
}

static void propose_join(struct broker *broker, uint64_t key, const struct fork_watch *watch)
{
    struct buf *entry;
    if (key != 0 && proposer_begin(&broker->proposer, JOIN_SIZE_ABOUT, &entry) == STATUS_OK) {
        entry_put_join(entry, &(struct operation_join){key, watch->until_ms});
        proposer_add(&broker->proposer, &(struct waiter){});
    }
}

/* Java's lite consumer obeys OFFSET_MOVED, but its timer keeps repeating ("echoing") its last
 * commit until the application commits again. So after a consumer was told to move, its first
 * commit counts as outdated, and a `struct note` remembers that offset. These are the note's flags.
 */
enum {
    ECHO_KNOWN = 1, /* The note holds the offset that the consumer keeps repeating. */
    ECHO_MOVED = 2, /* The consumer has been sent OFFSET_MOVED. */
};

static uint64_t echo_key(const struct fork_watch *watch, const struct position *at)
{
    return evidence_key(watch, at, at->group) + 1;
}

static void note_echo(struct broker *broker, const struct fork_watch *watch,
                      const struct position *at)
{
    struct note *note =
        recent_put(&broker->positions->evidence, echo_key(watch, at), now_of(broker));
    note->number = at->offset;
    note->state |= ECHO_KNOWN;
}

static bool is_echo(struct broker *broker, const struct fork_watch *watch,
                    const struct position *at)
{
    struct recent *evidence = &broker->positions->evidence;
    uint64_t key = echo_key(watch, at);
    const struct note *echo = recent_find(evidence, key, now_of(broker));
    if (echo == NULL || (echo->state & ECHO_MOVED) == 0) {
        return false;
    }
    if ((echo->state & ECHO_KNOWN) == 0) {
        note_echo(broker, watch, at);
    } else if (echo->number != at->offset) {
        (void)recent_take(evidence, key);
        return false;
    }
    return at->offset > i64_max(safe_end(at, watch), watch->kept_end);
}

static void note_set_back(struct broker *broker, const struct position *at,
                          const struct position_judgment *judgment)
{
    struct recent *evidence = &broker->positions->evidence;
    const struct fork_watch *watch = &judgment->watch;
    const struct note *shown = evidence_of(broker, watch, at, at->group);
    bool rewound = judgment->verdict == POSITION_REWOUND;
    if (!rewound && at->puller.lite) {
        recent_put(evidence, echo_key(watch, at), now_of(broker))->state |= ECHO_MOVED;
    }
    if (rewound || (shown != NULL && shown->state == EVIDENCE_DEAF)) {
        struct note *note =
            recent_put(evidence, evidence_key(watch, at, at->group), now_of(broker));
        bool again = note->state == EVIDENCE_REWOUND && note->number == at->offset;
        note->state = again ? EVIDENCE_DEAF : EVIDENCE_REWOUND;
        note->number = at->offset;
        propose_join(broker, judgment->old_offset_key, watch);
    }
}

void position_note(struct broker *broker, const struct position *at,
                   const struct position_judgment *judgment)
{
    uint64_t now_ms = now_of(broker);
    if (judgment->verdict == POSITION_MOVED || judgment->verdict == POSITION_REWOUND) {
        note_set_back(broker, at, judgment);
    }
    if (judgment->verdict != POSITION_TRUSTED) {
        return;
    }
    struct note *note = recent_put(&broker->positions->evidence,
                                   evidence_key(&judgment->watch, at, at->group), now_ms);
    note->number = note->state == EVIDENCE_TOLD || at->puller.file != 0 ? 0 : note->number;
    bool lacks = (judgment->joins[0] | judgment->joins[1]) != 0;
    note->state = lacks || judgment->only_here ? EVIDENCE_READS : EVIDENCE_JOINED;
    // Log the JOIN only once the consumer has reached the offset from which it was sent back. The
    // offset in Java's file only rises, so until then a restart may bring the old one back.
    if (lacks && at->offset >= note->number && now_ms >= note->time_ms) {
        note->time_ms = now_ms + JOIN_AGAIN_MS;
        propose_join(broker, judgment->joins[0], &judgment->watch);
        propose_join(broker, judgment->joins[1], &judgment->watch);
    }
}

static bool lacks_evidence(const struct broker *broker, const struct position *at,
                           struct position_judgment *judgment)
{
    const struct note *shown = evidence_of(broker, &judgment->watch, at, at->group);
    // Having been told the consumer group's stored offset proves nothing, because a running
    // consumer may ask for it too. Only its pulls count.
    return (shown == NULL || shown->state == EVIDENCE_TOLD) &&
           !was_told(broker, &judgment->watch, at, false) &&
           !has_joined(broker, at, NULL, judgment);
}

/* A one-way commit counts as a consumer's even without a membership, because it may arrive before
 * the first heartbeat. */
bool position_commit_is_consumers(const struct request *request, struct slice group)
{
    return commit_is_one_way(request->command) ||
           channel_consumes_in(request->channel, group) != NULL;
}

bool replica_knows_every_message(const struct broker *broker)
{
    const struct broker_ports *ports = broker->ports;
    return ports->quorum_fresh(ports->context) &&
           ports->applied_index(ports->context) >= ports->commit_index(ports->context);
}

enum status position_commit_ignore(struct broker *broker, struct request *request,
                                   struct slice group)
{
    const struct client_group *joined = channel_consumes_in(request->channel, group);
    struct slice topic = {};
    bool is_report = command_find(request->command, FIELD_PROGRESS, &(struct slice){});
    // Its sender repeats only a report that has failed, and the offset may well be right.
    if (is_report && !request->to.oneway && !replica_knows_every_message(broker)) {
        return request_fail(request, STATUS_BUSY, "this replica cannot check the offset yet");
    }
    if (commit_is_one_way(request->command) || joined == NULL ||
        joined->consume_type != CONSUME_ACTIVELY || is_report) {
        if (machine_index_status(broker->machine) == STATUS_OK) { // Otherwise it is tried again.
            (void)command_find(request->command, "topic", &topic);
            request_count_drop(
                broker, &request->to, topic, group, false, "COMMIT_IGNORED",
                "the offset may be from before the queue was restored or created again");
        }
        return STATUS_OK;
    }
    enum status read = machine_index_status(broker->machine);
    return read != STATUS_OK ? read
                             : request_fail(request, STATUS_STALE,
                                            "this offset may be from before the queue was restored "
                                            "or created again; pull first, or use raftmq offset "
                                            "reset");
}

bool position_commit_is_stale(struct broker *broker, const struct position *at)
{
    struct position_judgment judgment = {.watch = watch_of(broker, at)};
    const struct fork_watch *watch = &judgment.watch;
    if (watch->id == 0) {
        return false;
    }
    mind_earlier_fork(broker, at, NULL, &judgment.watch);
    bool doubted = at->offset > safe_end(at, watch) && lacks_evidence(broker, at, &judgment);
    if (machine_index_status(broker->machine) != STATUS_OK || is_echo(broker, watch, at)) {
        return true;
    }
    if (doubted) {
        note_echo(broker, watch, at);
    }
    return doubted;
}

/* --- The service ---------------------------------------------------------------------------- */

static void on_open(struct broker *broker)
{
    broker->positions = mem_zalloc(sizeof *broker->positions);
}

/* Logs a FORK after an unsafe recovery, before any new message can take the offset of a lost
 * one. */
static void fork_if_due(struct broker *broker)
{
    struct buf *entry;
    if (!broker->went_back || !broker_leads(broker)) {
        return;
    }
    if (broker->group->metadata || !broker_drives(broker)) {
        broker->went_back = false;
    } else if (proposer_begin(&broker->proposer, JOIN_SIZE_ABOUT, &entry) == STATUS_OK) {
        entry_put_fork(entry, &(struct operation_fork){broker_now_ms(broker)});
        proposer_add(&broker->proposer, &(struct waiter){});
        broker->went_back = false;
    }
}

static void on_tick(struct broker *broker)
{
    fork_if_due(broker);
    recent_expire(&broker->positions->watches, now_of(broker));
    recent_expire(&broker->positions->evidence, now_of(broker));
}

static void on_close(struct broker *broker)
{
    recent_close(&broker->positions->absent);
    recent_close(&broker->positions->watches);
    recent_close(&broker->positions->evidence);
}

const struct service positions_service = {on_open,     NULL, NULL, on_tick, NULL,
                                          fork_if_due, NULL, NULL, on_close};
