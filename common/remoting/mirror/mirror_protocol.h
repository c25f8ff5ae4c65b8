/* The requests by which a broker group mirrors a source broker of the same name. Feature level 3.
 *
 * An operator records a wish (CONTROL) and reads the progress (STATUS). The engine, a thread of the
 * leader's node, reads the source and sends all other requests to its own replica. It connects as
 * the gateway does, with the cluster key if there is one, and does not sign. Every request but
 * SOURCE is also open to a user with Update on the cluster (STATUS, CARRIED and PENDING: Get).
 *
 * All requests are idempotent. Those of the engine name the mirror in FIELD_MIRROR, and fail with
 * STATUS_MIRROR_PHASE if that mirror has ended or is in a phase that does not allow them. Requests
 * over one connection to the leader apply in their order, so they may be pipelined. A follower
 * rejects STEP, IMPORT, CARRY, TRIM and REPORT with STATUS_NOT_LEADER.
 *
 * Until the switch the group rejects clients' writes with STATUS_MIRRORING. The engine copies
 * metadata with the ordinary requests (17, 18, 200, 225, 401, 215, 207, PUT_USER), to which it adds
 * FIELD_MIRROR. It creates each topic, also retry and dead-letter topics, before it imports.
 *
 * Integers in bodies are little-endian, except within stored messages. Pure; any thread. */
#ifndef COMMON_REMOTING_MIRROR_MIRROR_PROTOCOL_H
#define COMMON_REMOTING_MIRROR_MIRROR_PROTOCOL_H

#include "common/base/limits.h"
#include "common/base/states.h"
#include "common/remoting/extension.h"
#include "common/remoting/message.h"

/* The number of the mirror, from SOURCE or STATUS ("id"). */
#define FIELD_MIRROR "rmqMirror"
/* On a response to GET_TOPIC_CONFIG: the group is a mirror or was replaced, and is in no route. */
#define FIELD_UNROUTED "rmqUnrouted"

/* MIRROR_CONTROL:
 * ext action, and:
 *
 *   start     Body: the source, as below. ext rate (bytes a second; 0 or absent: no limit).
 *             STATUS_EXISTS if the group holds messages, half messages or delays.
 *             Repeated with the same source, it sets the rate. It resumes a stopped mirror.
 *   standby   The same for a standby, which follows the log of a raftmq source and holds the
 *             copy beside its own (broker/features/mirror/requests/standby_wire.h). Feature level
 * 4, and only for a super user. Start repeats and resumes it too. source    Body: the source.
 * Replaces its addresses and credentials, not its kind. throttle  ext rate. cutover   copying ->
 * fencing. Succeeds in the later phases of a cut-over too. abort     -> aborting, and from there
 * back to copying; with ext stop=true, to stopped. promote   -> done, from any phase before it,
 * without a word to the source. A standby goes through promoting and taking-over. finish    done ->
 * finished: the group leaves the source's nameservers, unless they are its own, and forgets the
 * credentials.
 *
 * The source is a JSON object of at most MIRROR_SOURCE_MAX bytes. The broker reads "kind"
 * ("apache" or "raftmq"), "nameservers" (host:port, separated by semicolons), "accessKey",
 * "secretKey", "tls" (boolean) and "tlsTrust" (path of a CA bundle on every node). It keeps
 * other members for the engine, and adds "bySuper" if the sender is a super user: only then may
 * the engine write super users and read secrets. With "external": true another program sends the
 * engine's requests, and SOURCE shows phase "none". With "leaveRoutes": true a cut-over does not
 * depend on the source's nameservers. Response: as STATUS. */

/* As the whole body of the action "source", it keeps the rest of the source as it is. */
#define MIRROR_LEAVE_ROUTES "{\"leaveRoutes\":true}"

/* MIRROR_STATUS:
 * From the leader; with ext here=true from any replica. Body:
 *
 *   {"brokerName", "phase", "id", "phaseMs", "startedMs", "switchedMs", "clockMs", "rate",
 *    "stop", "promoted", "standby", "source": {"kind", "nameservers", "accessKey", "tls"},
 *    "messages", "bytes", "gaps", "gapMessages", "droppedMessages", "lastStoreMs",
 *    "carried": {"halves", "delays", "pops"}, "fence": "none" | "fenced" | "replaced",
 *    "report": the engine's latest or null, "reportAgeMs", "noRoom", "retentionPaused"}
 *
 * "noRoom" is empty, or says why the copy of an Apache broker waits and must not be switched to.
 * In phase "none" it has only brokerName, phase and fence. Times are the log's. */

/* MIRROR_SOURCE:
 * Node-only, never relayed; without a cluster key, only from the replica's own address. The
 * engine polls it for each broker group of its node. STATUS_NOT_LEADER unless this replica
 * leads. Body: STATUS's, with the whole "source", and "notes" (text) and "notesRevision". */

/* MIRROR_STEP:
 * FIELD_MIRROR; ext from and to (names of phases; equal to change only the notes). It succeeds
 * only in phase `from`; after a lost response, read SOURCE. With ext notesRevision, the body
 * (UTF-8, at most MIRROR_NOTES_MAX) replaces the notes in the same step: STATUS_STALE unless
 * they have that revision. Going from aborting, `to` must agree with "stop".
 *
 * ext displace (host:port, separated by semicolons) names the source's replicas, whose route
 * the group takes. ext stateVersion is the highest that the source has registered; the group
 * registers above it. Both are kept until they are stated again. State them early, because a
 * promotion needs them too. Response: as SOURCE, without the secret. */

/* MIRROR_IMPORT:
 * FIELD_MIRROR; ext topic, queueId and offset, that of the first message. Body: up to
 * BATCH_MESSAGES_MAX stored messages with consecutive queue offsets as a pull returned them,
 * together at most MIRROR_BODY_MAX bytes, or one message of any legal size. Their own topic and
 * queue must be these. All are stored or none, and only if `offset` is the queue's end:
 * STATUS_MIRROR_OFFSET otherwise. A queue that never had a message may begin at any offset,
 * also with an empty body.
 *
 * With ext gapFrom equal to the queue's end, `offset` may be higher: the source's retention has
 * overtaken the copy. Queues are dense, so the queue then begins at `offset`, as the source's
 * does, and drops what it had. Both amounts are counted. With retentionPaused, the leader rejects
 * that with STATUS_REFUSED unless the queue is empty.
 *
 * A message for a lite topic or LMQ is dispatched there too. Import the queues of a topic that
 * feeds LMQs in the order of the source's physical offsets, or the LMQs' offsets will differ.
 * STATUS_DISK_FULL while STATUS has "noRoom".
 * Response, also with STATUS_MIRROR_OFFSET: ext next, the queue's end. */

/* MIRROR_CARRY:
 * FIELD_MIRROR. Body: records (struct mirror_record), at most MIRROR_RECORDS_MAX and
 * MIRROR_BODY_MAX bytes, or one with a message of any legal size. They apply in their order, in
 * one entry. Response: ext rejected, their number, and if it is not 0, ext firstRejected (an
 * index) and firstStatus (a number of enum status). Repeating a record is no rejection. */

/* MIRROR_QUEUES:
 * ext topic, optionally. Body: [{"topic", "queueId", "first", "next", "since", "checksum"}] for
 * each queue that has begun. `checksum` is 16 hex digits: the sum of mirror_checksum() over the
 * offsets [since, next). Each also has "expiredMs": retention by age deletes what was stored
 * before; and "lite" if its topic has lite topics. Without a topic, a page: ext more=true, and
 * ext after continues. */

/* MIRROR_TRIM:
 * FIELD_MIRROR; ext topic. Body: for some of its queues, u32 queue and u64 new first offset.
 * Without a body (feature level 5), the topic is the LMQ name of a lite queue. That loses its
 * first entries below ext offset that were stored before ext before, and with ext delete=true it
 * goes if none is left. With ext lastTime, as LITE_LIST gave it, nothing happens if it has grown.
 * Response: ext more=true, or STATUS_STALE, if the request must be repeated. */

/* MIRROR_CARRIED:
 * The half messages and delays that were carried and not withdrawn, as WITHDRAW records with
 * time_ms: half messages (0) first, then delays by due time. ext untilMs (inclusive; absent:
 * all), max, after. Response: ext more, and ext after, which continues. With ext lost=true,
 * only those that the group no longer holds; a page may then be empty. */

/* MIRROR_REPORT:
 * FIELD_MIRROR. Body: a JSON object of at most MIRROR_REPORT_MAX bytes with lag, stalls and
 * errors. The leader keeps it in memory and shows it in STATUS. */

/* MIRROR_FENCE, to a raftmq group that is the source:
 * ext state: "fenced" rejects clients' writes, offset commits and pops, and stops check-backs
 * and delays; pulls go on. Once it has succeeded, the group's queues stand still. "none" undoes
 * it. "replaced", after the switch, also takes the group out of its nameservers' routes.
 *
 * From feature level 4 on, ext owner, a number, names the cut-over. "fenced" leaves an existing
 * fence as it is, and STATUS shows whose it is as "fenceOwner". "none" undoes neither another's
 * fence nor "replaced". Both requests succeed anyway, so read STATUS. Only "fenced" without an
 * owner fails at a fence that has one, with STATUS_EXISTS. */
enum { FENCE_OWNER_UNNAMED = 1 }; /* Of a fence whose request named none. */

/* MIRROR_PENDING, to a raftmq group that is the source:
 * What waits in the group, as records that CARRY takes unchanged. Response: ext more; ext
 * after, which continues; ext recalls, a count that changes when a delay ends before its time.
 * ext kind:
 *
 *   waiting  Open half messages and delays by key, above ext after (absent: 0). Keys are log
 *            positions, so a later request with the last `after` returns only what is new.
 *   probe    Body: WITHDRAW records, as CARRIED returns them. For those that changed, the
 *            response has WITHDRAW, followed by DELAY if a half message's delay has begun. With
 *            ext more, ext after is the number of records that were probed.
 *   popped   All unacknowledged deliveries. The first page begins with POPS_CLEAR.
 *   offsets  All consumer offsets, also those in lite queues. With ext unacknowledged=true, a
 *            group that pops stands at its lowest unacknowledged message instead, so a standby
 *            needs no POP records. */

enum {
    MIRROR_SOURCE_MAX = 8 * 1024,
    MIRROR_NOTES_MAX = LIMITS_PICK(256, 8) * 1024,
    MIRROR_DISPLACE_MAX = 1024,
    MIRROR_REPORT_MAX = 64 * 1024,
    MIRROR_BODY_MAX = LIMITS_PICK(4 * 1024, 32) * 1024,
    MIRROR_RECORDS_MAX = 4096,
};

/* Numbers are stored. Apply enforces mirror_phases. */
enum mirror_phase {
    MIRROR_NONE = 0,
    MIRROR_COPYING = 1,
    MIRROR_FENCING = 2,
    MIRROR_DRAINING = 3,
    MIRROR_CARRYING = 4,
    MIRROR_VERIFYING = 5, /* Imports and records are taken from copying to here, and in aborting. */
    MIRROR_SWITCHING = 6, /* The point of no return: the group serves and registers. */
    MIRROR_DONE = 7,
    MIRROR_ABORTING = 8, /* The engine restores the source, and withdraws what it carried. */
    MIRROR_STOPPED = 9,  /* Nothing is copied or served. Start resumes; promote serves. */
    MIRROR_FINISHED = 10,
    /* Only for a standby that follows the log. */
    MIRROR_PROMOTING = 11,   /* Its members bring their copies to one entry. */
    MIRROR_TAKING_OVER = 12, /* The last phase of its own log, which the copy replaces. */
    MIRROR_PHASE_COUNT,
};
extern const struct state_rule mirror_phases[MIRROR_PHASE_COUNT];

/* False for an unknown name. */
bool mirror_phase_parse(struct slice name, enum mirror_phase *phase);

/* The group rejects clients' writes. It registers no topic, and nothing at the source. */
static inline bool mirror_phase_is_passive(enum mirror_phase phase)
{
    return (phase >= MIRROR_COPYING && phase <= MIRROR_VERIFYING) || phase == MIRROR_ABORTING ||
           phase == MIRROR_STOPPED || phase >= MIRROR_PROMOTING;
}

/* Messages, topics and consumer groups follow the source. */
static inline bool mirror_phase_follows(enum mirror_phase phase)
{
    return mirror_phase_is_passive(phase) && phase != MIRROR_STOPPED;
}

/* Each kind uses the fields that it names; the others are 0 or empty. */
enum mirror_record_kind {
    /* `group` stands at `offset` in `topic` and `queue_id`; with `lite`, in that lite topic of
     * `topic`, or in that LMQ if `topic` is empty. It may go back, or beyond the queue's end; the
     * switch lowers it to the end. In a lite queue, `time_ms` may stand for `offset`: the store
     * time of the first message that the group needs. */
    MIRROR_OFFSET = 1,
    /* A pending half `message`, with its real topic and queue and with PGROUP. `key` is the
     * physical offset and `offset` the half offset that its producer was told, which are those of
     * its first copy: a late END_TRANSACTION with both reaches it. `count`: checks so far.
     * `time_ms`: when it was stored; 0: now. `delay_ms`: a delay that begins at the commit, or with
     * MIRROR_ABSOLUTE its end. It is skipped if its commit has been imported, and withdrawn when
     * that happens later. */
    MIRROR_HALF = 2,
    /* A `message`, with its real topic and queue, that becomes visible at `time_ms`. `key` is its
     * physical offset at the source; of a timer that rolls, that of the first copy. This covers
     * waiting retries. raftmq does not pop Apache's %RETRY%group_topic: carry what a group has not
     * acknowledged there as due messages of %RETRY%group, with the property RETRY_TOPIC. */
    MIRROR_DELAY = 3,
    /* Removes the half message or delay with this `key`. It may be carried again. */
    MIRROR_WITHDRAW = 4,
    /* `group` has popped `offset` of `topic` and `queue_id` and not acknowledged it. It is due
     * again at `time_ms`. `key`: the pop time in its handle, with which a late ack works. `count`:
     * earlier deliveries. Carry those of a queue by rising offset. */
    MIRROR_POP = 5,
    MIRROR_POPS_CLEAR = 6, /* Withdraws all POP records. */
};

enum mirror_record_flag {
    MIRROR_ABSOLUTE = 1,  /* HALF */
    MIRROR_EXPIRED = 2,   /* HALF: the source gave up checking. It waits for an operator. */
    MIRROR_COMMITTED = 4, /* DELAY: of a committed transaction, so it cannot be recalled. */
    MIRROR_ORDERED = 8,   /* POP: it blocks its queue. */
};

/* Encoded: u8 kind, u8 flags, u32 count, u32 queue_id, u64 key, offset, time_ms and delay_ms;
 * group, topic and lite, each as u8 size and text; u32 size and the message. */
struct mirror_record {
    enum mirror_record_kind kind;
    uint8_t flags;
    uint32_t count;
    int32_t queue_id;
    uint64_t key;
    int64_t offset;
    uint64_t time_ms; /* Since the epoch. */
    uint64_t delay_ms;
    struct slice group; /* These three: at most 255 bytes. */
    struct slice topic;
    struct slice lite;
    struct slice message; /* In the stored layout, and last in the record. */
};

void mirror_record_put(const struct mirror_record *record, struct buf *out);
/* Takes the first record off *body, and borrows from it.
 * Errors: STATUS_NOT_FOUND at the end; STATUS_MALFORMED. */
WARN_UNUSED enum status mirror_record_next(struct slice *body, struct mirror_record *record);

/* Of a message as a pull returns it, here or at the source: its queue offset, store time, born
 * time, flag, reconsume times, body CRC, body size and properties. */
uint64_t mirror_checksum(const struct message *message);

#endif
