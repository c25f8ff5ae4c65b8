/* Operations: what a log entry says, and the only thing that changes the state machine.
 *
 * An entry's payload is a header and one or more operations:
 *
 *   u64 time_ms   the log's time when the leader closed the batch; apply clamps it, so that the
 *                 machine's clock never goes back
 *   u32 count
 *   count times:  u32 size of the body, u8 type, u8 version, u16 zero, body
 *
 * Our own integers are little-endian. The body of MESSAGE, HALF, DELAYED and HALF_DELAYED ends with
 * raw bytes in RocketMQ's stored layout, that of all others is a msgpack map with integer keys (the
 * enum of fields below; unknown keys are refused: a new meaning is a new operation). Pure; any
 * thread. */
#ifndef BROKER_MACHINE_OPERATION_H
#define BROKER_MACHINE_OPERATION_H

#include "broker/machine/identity.h"
#include "broker/machine/operation_backup.h"
#include "broker/machine/operation_history.h"
#include "broker/machine/operation_lite.h"
#include "broker/machine/operation_mirror.h"
#include "broker/machine/operation_review.h"
#include "broker/machine/operation_revoke.h"
#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/base/status.h"
#include "common/remoting/retry_policy.h"

enum operation_type {
    OPERATION_MESSAGE = 1,   /* One message, or the messages of one batch: all or none. */
    OPERATION_HALF = 2,      /* One half message. */
    OPERATION_END = 3,       /* A producer's decision on a half message. */
    OPERATION_CHECKED = 4,   /* Checks that were handed to producers. */
    OPERATION_EXPIRE = 5,    /* A half message is given up until a person settles it. */
    OPERATION_SETTLE = 6,    /* A person's decision (or: start checking anew). */
    OPERATION_OFFSETS = 7,   /* Consumer offsets. */
    OPERATION_TOPIC_PUT = 8, /* Create or change a topic. */
    OPERATION_TOPIC_DELETE = 9,
    OPERATION_GROUP_PUT = 10, /* Create or change a consumer group. */
    OPERATION_GROUP_DELETE = 11,
    OPERATION_TICK = 12,         /* Time passes: lets the machine forget old outcomes. */
    OPERATION_CUT = 13,          /* Retention: the oldest segments of the log go. */
    OPERATION_LOCK = 14,         /* Queue locks of orderly consumers. */
    OPERATION_DELAYED = 15,      /* One message that is to become visible later. */
    OPERATION_FIRE = 16,         /* A delayed message is due and becomes visible. */
    OPERATION_HALF_DELAYED = 17, /* One half message whose delay begins when it is committed. */
    OPERATION_RECALL = 18,       /* A delayed message is taken back by its sender. */
    OPERATION_POP = 19,          /* Messages of a queue are handed to a consumer of a group. */
    OPERATION_ACK = 20,          /* Popped messages are done with. */
    OPERATION_INVISIBLE = 21,    /* A popped message is to come again at another time. */
    OPERATION_MODE_PUT = 22,     /* How a group gets the messages of a topic: pull or pop. */
    /* From here on feature level 2 (feature.h). */
    OPERATION_FEATURE_LEVEL = 23,    /* Raises the feature level. */
    OPERATION_RELOCATE = 24,         /* A pending half or delayed message is copied forward. */
    OPERATION_CLAIM = 25,            /* Another broker group asks to deliver a transaction. */
    OPERATION_RESOLVE = 26,          /* The outcome of this group's own claim. */
    OPERATION_OFFSET_SET = 27,       /* A consumer offset that may be lower than the stored one. */
    OPERATION_POP_ORDERED = 28,      /* POP that blocks the queue until its messages are done. */
    OPERATION_DEAD_LETTER = 29,      /* A popped message moves to the dead-letter topic. */
    OPERATION_GROUP_PUT_POLICY = 30, /* GROUP_PUT with a retry policy. */
    OPERATION_RENEW = 31,            /* INVISIBLE that keeps the delivery's handle valid. */
    OPERATION_USER_PUT = 32,         /* Replaces or deletes a user with its policies. */
    OPERATION_PEER = 33,             /* Level 3: what is known of another broker group. */
    OPERATION_ITEM = 34,             /* Level 3: changes an item (items.h). */
    OPERATION_CLOCK = 40,            /* Level 3: the log's time stepped (clock_steps.h). */
    OPERATION_RELEASE = 47,          /* Level 3: a popped message did not reach a consumer. */
    OPERATION_FIRE_DUE = 48,         /* Level 3: FIRE of a paged message. */
    OPERATION_RELOCATE_PINNED = 49,  /* Level 3: RELOCATE of a visible message. */
    OPERATION_GROUP_PUT_ATTRIBUTES = 54, /* Level 3: GROUP_PUT that changes attributes. */
    OPERATION_LITE_MESSAGE = 55,         /* Level 3, as the next five: see operation_lite.h. */
    OPERATION_LITE_SYNC = 56,
    OPERATION_LITE_POP = 57,
    OPERATION_LITE_SETTLE = 58,
    OPERATION_LITE_SEEK = 59,
    OPERATION_LITE_SWEEP = 60,
    OPERATION_MIRROR = 63, /* Level 3, as the next two: see operation_mirror.h. */
    OPERATION_IMPORT = 64,
    OPERATION_CARRY = 65,
    OPERATION_BACKUP = 66, /* Level 3, as the next: see operation_backup.h. */
    OPERATION_REFILL = 67,
    OPERATION_PACK_BEGIN = 70, /* Level 3, as the next five: see operation_history.h. */
    OPERATION_PACK_PART = 71,
    OPERATION_PACK = 72,
    OPERATION_DISCARD = 73,
    OPERATION_RUN_SWEEP = 74,
    OPERATION_PACK_FORGET = 75,
    OPERATION_REVOKE = 76, /* Level 4: see operation_revoke.h. */
    OPERATION_RULE = 80,   /* Level 4, as the next five: see operation_review.h. */
    OPERATION_IDENTIFY = 81,
    OPERATION_YIELD = 82,
    OPERATION_LIST = 83,
    OPERATION_RESEND = 84,
    OPERATION_DISMISS = 85,
    OPERATION_LAST = OPERATION_DISMISS,
};

static inline bool operation_is_review(enum operation_type type)
{
    return type >= OPERATION_RULE && type <= OPERATION_DISMISS;
}

static inline bool operation_is_mirror(enum operation_type type)
{
    return type >= OPERATION_MIRROR && type <= OPERATION_CARRY;
}

static inline bool operation_is_history(enum operation_type type)
{
    return type >= OPERATION_PACK_BEGIN && type <= OPERATION_PACK_FORGET;
}

static inline bool operation_is_lite(enum operation_type type)
{
    return type >= OPERATION_LITE_MESSAGE && type <= OPERATION_LITE_SWEEP;
}

/* A log that is applied again must come to what it came to at first: so a new meaning is a new
 * version, and all versions are read. Most types have one. The second of
 *
 *   HALF, HALF_DELAYED  is not taken for one that was rolled back; if it is the first one sent
 *                       again, checks begin anew, and answers to earlier ones do not roll it back
 *   OFFSETS             takes no offset beyond the queue's end, and replaces one that is there
 *   GROUP_DELETE        leaves what was popped and not acknowledged to those who pull
 *   RECALL              has the message's UNIQ_KEY no longer recognised
 *   POP                 takes nothing for a group that was told to pull
 *   MODE_PUT            to pull: also returns what was popped by a group that was told nothing
 *   MESSAGE, DELAYED, LITE_MESSAGE  (feature level 4, and only where needed) has been compared
 *                       with the message that has its key in the earlier window (old_window.h) */
enum { VERSION_FIRST = 1, VERSION_SECOND = 2 };

enum decision {
    DECISION_UNKNOWN = 0, /* Nothing is logged for it. */
    DECISION_COMMIT = 8,  /* MessageSysFlag.TRANSACTION_COMMIT_TYPE */
    DECISION_ROLLBACK = 12,
    DECISION_RECHECK = 100, /* SETTLE only: attempts back to 0, due at once, age anew. */
    DECISION_CLAIM = 101,   /* SETTLE only, feature level 3: a commit that opens a claim. */
};

/* MESSAGE body: the stored messages back to back (each begins with its size). Queue offset,
 * physical offset, store time are zero there: apply gives them, reading fills them in. The leader
 * has filled everything else, the queue id too. */

/* HALF body: u64 first_check_ms (after the entry's time), u32 zero, then one stored message with
 * its *real* topic and queue. Apply takes PGROUP and __transactionId__ from its properties. */
enum { HALF_PREFIX_SIZE = 12 };
/* No half waits longer for a check, whatever its message or the settings say. */
#define CHECK_WAIT_MAX_MS (UINT64_C(366) * 24 * 3600 * 1000)

/* How long a message stays invisible. On the disk: u64 ms, u32 absolute. */
struct delay {
    uint64_t ms;   /* After the time of the entry that begins it; 0: not at all. */
    bool absolute; /* ms is since the epoch instead. */
};
enum { DELAY_SIZE = 12 };
/* No message is delayed for longer, whatever its delay says. */
#define DELAY_MAX_MS (UINT64_C(366) * 24 * 3600 * 1000)

/* DELAYED body: its delay, then one stored message with its real topic and queue. The stored
 * message's prepared offset is DELAYED_PREPARED_OFFSET, by which readers know that what was made
 * visible later is no half.
 * HALF_DELAYED body: u64 first_check_ms as in HALF, the delay, then one stored message as in HALF.
 */
enum {
    DELAYED_PREFIX_SIZE = DELAY_SIZE,
    HALF_DELAYED_PREFIX_SIZE = 8 + DELAY_SIZE,
    DELAYED_PREPARED_OFFSET = -1,
};

struct operation_end {
    uint64_t half_position; /* commitLogOffset */
    int64_t half_offset;    /* tranStateTableOffset */
    enum decision decision; /* COMMIT or ROLLBACK */
    bool from_check;
    struct slice producer_group;
    uint64_t grace_ms; /* Feature level 4: a check-back's rollback is provisional for so long. */
};

enum { CHECKED_MAX = 512 };
struct operation_checked {
    uint64_t next_check_ms; /* After the entry's time; at most CHECK_WAIT_MAX_MS. */
    uint32_t count;
    uint64_t half_positions[CHECKED_MAX];
};

/* Why an open claim cannot go on without an operator. */
enum claim_halt {
    HALT_NONE = 0,
    HALT_TOPIC_DELETED = 1,
    HALT_IN_DOUBT = 2, /* Another group no longer knows whether it has committed a twin. */
};

struct operation_expire {
    uint64_t half_position;
    bool age;             /* Too old, else too many checks. */
    enum claim_halt halt; /* Feature level 3: it expires an open claim, and nothing else. */
};

struct operation_settle {
    uint64_t half_position;
    enum decision decision; /* Any but UNKNOWN. */
};

/* Result: STATUS_OK grants the claim; STATUS_EXISTS says that this group delivers the message;
 * STATUS_BUSY that it holds an open half message which cannot be compared yet. */
struct operation_claim {
    uint8_t identity[TRANSACTION_IDENTITY_SIZE];
    bool outranks;          /* The claimant wins if both groups are claiming. */
    struct variant variant; /* Feature level 4 in both groups; else zeroed. */
};

struct operation_resolve {
    uint64_t half_position;
    bool granted; /* By every other group; otherwise the half message is a duplicate. */
};

/* What runs under the name of another broker group. */
enum peer_kind {
    PEER_FORGOTTEN = 0, /* In an operation only: removes the group. */
    PEER_UNKNOWN = 1,   /* It has not responded yet. */
    PEER_FOREIGN = 2,   /* Not raftmq: it takes no part in claims. */
    PEER_RAFTMQ = 3,
};

/* Result: STATUS_LIMIT if PEERS_REMEMBERED_MAX others are known. */
struct operation_peer {
    struct slice name;
    enum peer_kind kind;
    uint64_t clock_ms; /* A time that its log has reached; 0: none is known. */
    bool complete;     /* At that time it still knew every commit that it had made. */
};

struct offset_commit {
    struct slice group;
    struct slice topic;
    int32_t queue_id;
    int64_t offset;
    bool reset; /* May go back, and is held; otherwise offsets only rise. */
};

struct operation_offset_set {
    struct offset_commit commit; /* Never a reset. */
    uint64_t deadline_ms;        /* Log time after which it no longer lowers the offset. */
};

enum { OFFSETS_MAX = 1024 };
struct operation_offsets {
    uint32_t count;
    struct offset_commit commits[OFFSETS_MAX];
};

enum { TOPIC_ATTRIBUTES_MAX = 4096, UNIQUE_WINDOW_MAX_S = 24 * 3600 };

/* The fields of TopicConfig. */
struct topic_spec {
    struct slice name;
    int32_t read_queue_count;
    int32_t write_queue_count;
    int32_t perm;
    int32_t sys_flag;
    bool order;
    bool multi_tag;          /* topicFilterType MULTI_TAG */
    struct slice attributes; /* JSON object text, "" = {}; at most TOPIC_ATTRIBUTES_MAX. */
    int32_t unique_window_s; /* For how long a UNIQ_KEY is recognised; 0: it is not. */
};

struct operation_topic_put {
    struct topic_spec config;
    bool create_only; /* Auto-creation: an existing topic is left as it is, with STATUS_OK. */
};

/* The fields of SubscriptionGroupConfig that mean something here; the rest of the JSON is kept. */
struct group_spec {
    struct slice name;
    bool consume_enable;
    bool consume_from_min_enable;
    bool consume_broadcast_enable;
    bool consume_orderly;
    int32_t retry_queue_count;
    int32_t retry_max_times;
    int64_t broker_id;
    int64_t broker_id_when_slow;
    bool notify_changes;
    int32_t sys_flag;
    int32_t consume_timeout_minutes;
    struct retry_policy retry_policy; /* Other than the default: feature level 2. */
    struct slice attributes;          /* As kept (group_attributes.h). Any: feature level 3. */
};

struct operation_group_put {
    struct group_spec config; /* Its attributes are changes to those that the group has. */
    bool replaces_attributes; /* They are all that it keeps. Not encoded: an ITEM sets it. */
    bool create_only;
};

struct operation_group_delete {
    struct slice name;
    bool clean_offsets;
};

/* What lies in the log below this position (rounded down to a segment) is no longer wanted. Apply
 * clamps it to what may go. */
struct operation_cut {
    uint64_t position;
    /* Feature level 2: so many segments right below `position` go only because disks are full. */
    uint64_t early_segments;
};

/* CLOCK body: u64 step_ms, u8 unconfirmed. */
struct operation_clock {
    uint64_t step_ms; /* By which the log's time has stepped forward, and that is no age. */
    bool unconfirmed; /* No majority of clocks agrees on the log's time from now on. */
};

/* A visible message whose body lies in an earlier segment (relocation.h). */
struct pin_id {
    uint64_t segment; /* Its number. */
    uint64_t from;    /* The position of the operation that made the message visible. */
};

/* RELOCATE body: u64 position, then the stored message, byte for byte.
 * RELOCATE_PINNED has u64 segment and u64 from between them. */
enum { RELOCATE_PREFIX_SIZE = 8, RELOCATE_PINNED_PREFIX_SIZE = 24 };
struct operation_relocate {
    uint64_t position; /* Where the message was first stored. */
    struct slice message;
    struct pin_id pin; /* from is 0 in RELOCATE, and only there. */
};

enum lock_action {
    LOCK_TAKE = 1, /* For lease_ms from the entry's time; by the holder: for so long again. */
    LOCK_RELEASE = 2,
    LOCK_EXTEND = 3, /* What had not run out at since_ms: then nobody led, to renew it with. */
};

enum { LOCK_PLACES_MAX = 64, LOCK_LEASE_MAX_MS = 60 * 60 * 1000 };
struct operation_lock {
    enum lock_action action;
    struct slice group; /* Empty, like client and places, to EXTEND. */
    struct slice client;
    uint32_t lease_ms;
    uint64_t since_ms; /* In the log's time; 0 but to EXTEND. */
    uint32_t count;
    struct {
        struct slice topic;
        int32_t queue_id;
    } places[LOCK_PLACES_MAX];
};

struct operation_fire {
    uint64_t position; /* Of the stored message. */
};

/* FIRE_DUE body: the three numbers as u64, then the message. They are its key in the schedule. */
enum { FIRE_DUE_PREFIX_SIZE = 24 };
struct operation_fire_due {
    uint64_t topic_id;
    uint64_t due_ms;
    uint64_t position;
    struct slice message; /* Of a parked one, which is read from here afterwards; else empty. */
};

/* Who takes it back must know more of it than where it is. */
struct operation_recall {
    uint64_t position;       /* Of the stored message. */
    struct slice topic;      /* Its topic, */
    struct slice unique_key; /* and its UNIQ_KEY, at most KEY_SIZE_MAX. */
};

/* Nothing is invisible for longer, whatever a consumer asks for. */
#define INVISIBLE_MAX_MS (UINT64_C(3) * 24 * 3600 * 1000)

enum { POP_OFFSETS_MAX = 32, POP_FROM_NOWHERE = -1 };

/* Attempt of a pop. Higher values are hashes of an ordered pop's attempt id. */
enum { POP_UNORDERED = 0, POP_ORDERED_NO_ID = 1 };

/* Whoever proposes it has chosen the messages; apply takes all of them or none. */
struct operation_pop {
    struct slice group;
    struct slice topic;
    int32_t queue_id;
    int64_t from; /* Where the group stands in the queue; POP_FROM_NOWHERE: it never began. */
    int64_t next; /* Where it is to stand: what lies between and is not popped is passed over. */
    uint64_t invisible_ms; /* After the entry's time; at most INVISIBLE_MAX_MS. */
    uint32_t count;
    int64_t offsets[POP_OFFSETS_MAX]; /* Rising. Those below `from` come again. */
    uint64_t attempt;                 /* Other than POP_UNORDERED: POP_ORDERED. */
};

/* One delivery of a message: a later one of the same message has a later time. */
struct delivery {
    int32_t queue_id;
    int64_t offset;
    uint64_t pop_ms; /* What POP, or INVISIBLE, was told. */
};

enum { ACKS_MAX = 256 };
struct operation_ack {
    struct slice group;
    struct slice topic;
    uint32_t count;
    struct delivery deliveries[ACKS_MAX];
};

struct operation_invisible {
    struct slice group;
    struct slice topic;
    struct delivery delivery;
    uint64_t invisible_ms; /* From the entry's time on; at most INVISIBLE_MAX_MS. */
    bool keep_handle;      /* RENEW. */
};

/* Ends a delivery so that it does not count as an attempt. */
struct operation_release {
    struct operation_invisible invisible; /* When the message is due; keep_handle is unused. */
    uint64_t origin; /* In a retry topic, a hash of the message's original topic; else 0. */
};

/* Stores the message and ends the delivery, both or neither. Body: u32 size of a map like ACK's
 * with one delivery, that map, one stored message. */
struct operation_dead_letter {
    struct slice group;
    struct slice topic;
    struct delivery delivery;
    struct slice message;
};

enum request_mode { REQUEST_MODE_PULL = 1, REQUEST_MODE_POP = 2 };

struct operation_mode_put {
    struct slice group;
    struct slice topic;
    enum request_mode mode;
    int32_t share_count; /* popShareQueueNum: of how many further members one pops the queues. */
};

/* Fails with STATUS_BUSY if the user has changed since the proposer read it. */
struct operation_user_put {
    struct slice name;
    uint64_t revision;   /* Expected; 0: no such user. */
    struct slice record; /* Empty: delete. */
};

/* What `stamp` means, and when the operation fails with STATUS_STALE. */
enum item_mode {
    ITEM_WRITE = 1, /* Nothing: apply stamps it. Never. */
    ITEM_MERGE = 2, /* The stamp that another log gave it. If the stored one is not earlier. */
    ITEM_SWAP = 3,  /* The expected sequence number; 0: there is no item. If that differs. */
    ITEM_SET = 4,   /* The stamp. Never. */
    ITEM_DROP = 5,  /* As ITEM_SWAP; removes the item and leaves no tombstone. */
    /* From feature level 4 on. */
    /* The stamp. The value begins with a u64, the expected sequence number; else STATUS_BUSY. */
    ITEM_REPLACE = 6,
    /* That of the ITEM_DELETION to carry out. If it differs. The value is a u64: the log time from
     * which on everything is spared. */
    ITEM_CARRY_OUT = 7,
};

/* Further results: STATUS_LIMIT, and those of the operation that changes a topic, a consumer group
 * or a user. */
struct operation_item {
    enum item_mode mode;
    uint64_t stamp;
    struct slice key;
    struct slice value; /* Empty: delete. */
};

/* A decoded operation; borrows from the entry. */
struct operation {
    enum operation_type type;
    uint8_t version;
    struct slice body;
    size_t offset; /* Of the operation's header in the payload. */
    union {
        struct {
            uint64_t first_check_ms;
            struct delay delay; /* HALF: none. */
            struct slice message;
        } half; /* HALF and HALF_DELAYED */
        struct {
            struct delay delay;
            struct slice message;
        } delayed;
        struct operation_fire fire;
        struct operation_fire_due fire_due;
        struct operation_recall recall;
        struct operation_revoke revoke;
        struct operation_end end;
        struct operation_checked checked;
        struct operation_expire expire;
        struct operation_settle settle;
        struct operation_offsets offsets;
        struct operation_topic_put topic_put;
        struct slice topic_delete; /* Name. */
        struct operation_group_put group_put;
        struct operation_group_delete group_delete;
        struct operation_cut cut;
        struct operation_relocate relocate;
        struct operation_clock clock;
        uint32_t feature_level;
        struct operation_user_put user_put;
        struct operation_item item;
        struct operation_claim claim;
        struct operation_resolve resolve;
        struct operation_review review;
        struct operation_peer peer;
        struct operation_offset_set offset_set;
        struct operation_dead_letter dead_letter;
        struct operation_lock lock;
        struct operation_pop pop;
        struct operation_ack ack;
        struct operation_invisible invisible;
        struct operation_release release;
        struct operation_mode_put mode_put;
        struct operation_history history;
        struct operation_lite lite;
        struct operation_mirror mirror;
        struct operation_backup backup;
        struct operation_refill refill;
    };
};

/* Begin an entry: appends the header with count 0. */
void entry_begin(struct buf *entry);

/* Append an operation; the body of one with a message is appended by the caller between
 * entry_operation_begin and _end. Counts it. */
size_t entry_operation_begin(struct buf *entry, enum operation_type type);
void entry_operation_end(struct buf *entry, size_t begin);
/* Gives the operation at `begin` another version that its type has. */
void entry_operation_set_version(struct buf *entry, size_t begin, uint8_t version);

/* A delay as part of such a body. */
void entry_put_delay(struct buf *entry, const struct delay *delay);
/* All of a lite operation but its message. */
void entry_put_lite_prefix(struct buf *entry, const struct operation_lite *lite);

/* All of a mirror's operation but its data. */
void entry_put_mirror_prefix(struct buf *entry, const struct operation_mirror *mirror);
void entry_put_mirror(struct buf *entry, enum operation_type type,
                      const struct operation_mirror *mirror);

void entry_put_history(struct buf *entry, enum operation_type type,
                       const struct operation_history *history);
void entry_put_item(struct buf *entry, const struct operation_item *item);
/* Only a valid one may be put. */
bool operation_lite_valid(enum operation_type type, const struct operation_lite *lite);
void entry_put_lite(struct buf *entry, enum operation_type type, const struct operation_lite *lite);
void entry_put_user(struct buf *entry, const struct operation_user_put *put);
void entry_put_end(struct buf *entry, const struct operation_end *end);
void entry_put_checked(struct buf *entry, const struct operation_checked *checked);
void entry_put_expire(struct buf *entry, const struct operation_expire *expire);
void entry_put_settle(struct buf *entry, const struct operation_settle *settle);
void entry_put_offsets(struct buf *entry, const struct operation_offsets *offsets);
void entry_put_topic_put(struct buf *entry, const struct operation_topic_put *put);
void entry_put_topic_delete(struct buf *entry, struct slice name);
void entry_put_group_put(struct buf *entry, const struct operation_group_put *put);
void entry_put_group_delete(struct buf *entry, const struct operation_group_delete *del);
void entry_put_tick(struct buf *entry);
void entry_put_feature_level(struct buf *entry, uint32_t level);
void entry_put_claim(struct buf *entry, const struct operation_claim *claim);
void entry_put_resolve(struct buf *entry, const struct operation_resolve *resolve);
void entry_put_review(struct buf *entry, enum operation_type type, uint64_t position,
                      struct slice data);
void entry_put_peer(struct buf *entry, const struct operation_peer *peer);
void entry_put_offset_set(struct buf *entry, const struct operation_offset_set *set);
void entry_put_dead_letter(struct buf *entry, const struct operation_dead_letter *letter);
void entry_put_cut(struct buf *entry, const struct operation_cut *cut);
void entry_put_clock(struct buf *entry, const struct operation_clock *clock);
void entry_put_relocate(struct buf *entry, const struct operation_relocate *relocate);
void entry_put_lock(struct buf *entry, const struct operation_lock *lock);
void entry_put_fire(struct buf *entry, const struct operation_fire *fire);
void entry_put_fire_due(struct buf *entry, const struct operation_fire_due *fire);
void entry_put_recall(struct buf *entry, const struct operation_recall *recall);
void entry_put_pop(struct buf *entry, const struct operation_pop *pop);
void entry_put_ack(struct buf *entry, const struct operation_ack *ack);
void entry_put_invisible(struct buf *entry, const struct operation_invisible *invisible);
void entry_put_release(struct buf *entry, const struct operation_release *release);
void entry_put_mode_put(struct buf *entry, const struct operation_mode_put *put);

/* How many operations are in it (the ordinal of the next). */
uint32_t entry_count(const struct buf *entry);

/* Of an entry that this process has built: the operation behind the one that ends at `end`, or with
 * 0 the first. Its type; and its end, after it was appended to `to` unless that is NULL. */
enum operation_type entry_type_after(const struct buf *entry, size_t end);
size_t entry_copy_after(const struct buf *entry, size_t end, struct buf *to);

/* Stamp the time when the batch is closed. */
void entry_finish(struct buf *entry, uint64_t time_ms);

/* Read an entry: header, then operations one by one.
 * Errors: STATUS_MALFORMED (truncated, unknown type, version or field: on replay the node must stop
 * before it diverges). */
struct entry_reader {
    struct slice payload;
    size_t at;
    uint32_t left;
    uint64_t time_ms;
};
WARN_UNUSED enum status entry_reader_init(struct entry_reader *reader, struct slice payload);
/* STATUS_NOT_FOUND after the last one. */
WARN_UNUSED enum status entry_reader_next(struct entry_reader *reader, struct operation *operation);

/* The next operation of one type; the others are skipped without decoding. False at the end, and
 * at anything malformed. */
bool entry_reader_find(struct entry_reader *reader, enum operation_type type,
                       struct operation *operation);
/* The same for any type that `wanted` accepts. */
bool entry_reader_find_if(struct entry_reader *reader, bool (*wanted)(enum operation_type type),
                          struct operation *operation);

/* Decode the single operation at the start of bytes (as read back from a position of the log). */
WARN_UNUSED enum status operation_decode(struct slice bytes, struct operation *operation);

#endif
