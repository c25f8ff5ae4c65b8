/* The replicated state machine of one broker group.
 *
 * Given the same entries it has the same state and gives the same results on every replica, today
 * and in replay: no clock, no chance, no configuration, no knowledge of being leader. Time is the
 * entry's, clamped never to go back.
 *
 * The working state is in memory; the store behind it (common/store/kv.h) is a checkpoint. What
 * changed since the last checkpoint is written as one batch together with the applied index, so a
 * crash finds the state as of some entry and the log is applied again from there. Old parts of the
 * queue index, the key index and paged rows (paged.h) live in the store only. Loop thread only (the
 * batch is written by whoever takes it). */
#ifndef BROKER_MACHINE_MACHINE_H
#define BROKER_MACHINE_MACHINE_H

#include "broker/machine/operation.h"
#include "common/base/crc32c.h"
#include "common/base/heap.h"
#include "common/base/map.h"
#include "common/base/name.h"
#include "common/store/kv.h"

struct index_scope;
struct lite_client;
struct machine;
struct pack_run;

/* --- What is kept ------------------------------------------------------------------------- */

/* Queue index entry: where the message with some queue offset lies. 36 bytes packed. */
struct index_entry {
    uint64_t position; /* Its physical offset: of the message, or of the operation (END, SETTLE,
                          EXPIRE) that made a half message visible here. */
    uint64_t body_position; /* Of the stored message's bytes; equal to position unless by reference.
                               They may have moved since: see machine_body_find(). */
    uint32_t size;          /* Of the stored message, */
    uint32_t crc;           /* and CRC-32C of its bytes as they are in the log. */
    int32_t tags_hash;      /* Java hash of TAGS, 0 without. */
    uint64_t store_time_ms;
};

/* What an index entry's crc is. */
static inline uint32_t stored_message_crc(struct slice bytes)
{
    return crc32c(0, bytes.data, bytes.size);
}

struct queue {
    struct topic *topic;
    int32_t id;
    uint32_t grown_count; /* private: messages since it was linked in `grown`. */
    int64_t offset_first; /* [first, next) */
    int64_t offset_next;
    /* private from here, to machine_queue.c and machine_queue_index.c */
    struct queue_index *index; /* What of it is in memory. */
    struct part *open;         /* The part of it that goes on; NULL: not known. */
    uint8_t *open_end;         /* Where that goes on, or did: to be fetched early. */
    int64_t chunk_first;       /* Where the last chunk of the index begins; -1: not known. */
    struct list dirty;
    struct list grown;     /* Linked while on_queue_grown is due. */
    uint64_t grown_size;   /* Bytes of those messages: for on_queue_grown. */
    struct list touched;   /* Linked if it grew in the newest segment of the log, */
    uint64_t grew_segment; /* and which segment it last grew in. */
};

static_assert(sizeof(struct queue) == 128, "one of thousands costs two cache lines");

/* Messages that name a queue and may still become visible in it. Derived, so neither stored nor
 * hashed. */
struct queue_waits {
    uint32_t delayed;
    uint32_t pending; /* Half messages without a claim, */
    uint32_t expired;
    uint32_t claims; /* and those with an open one. */
};

struct topic {
    struct map_node node; /* By name. */
    struct name name;
    int32_t read_queue_count;
    int32_t write_queue_count;
    int32_t perm;
    int32_t sys_flag;
    bool order;
    bool multi_tag;
    struct buf attributes;
    uint32_t unique_window_s; /* 0: messages are not recognised when they are sent again. */
    uint64_t changed_index;   /* Log index of the last change. */
    uint32_t queue_count;     /* max(read, write) ever: size of queues. */
    struct queue *queues;
    struct queue_waits *waits;     /* As many as queues. */
    uint64_t id;                   /* private: never given twice, also not under the same name */
    struct list dirty;             /* private */
    struct map_node by_id;         /* private */
    struct list pop_places;        /* private */
    struct topic_history *history; /* private; may be NULL */
    size_t told;                   /* private: bytes in a registration, about */
    bool had_transactions;         /* private: else no transaction points to it */
};

struct group {
    struct map_node node; /* By name. */
    struct name name;
    struct group_spec config; /* Borrows its name and attributes from here. */
    struct buf attributes;    /* private */
    uint64_t id;              /* private */
    struct list dirty;        /* private */
};

enum transaction_state : uint32_t {
    TRANSACTION_PENDING = 1,
    TRANSACTION_COMMITTED = 2,
    TRANSACTION_ROLLED_BACK = 3,
    TRANSACTION_EXPIRED = 4,
};

/* Which broker group delivers a transaction that may be stored in several (machine_claim.c). */
enum transaction_claim : uint32_t {
    CLAIM_NONE = 0,
    /* Committed by a check-back or an operator; invisible until the other groups agree. While it is
     * EXPIRED, the claim waits for an operator (enum claim_halt). */
    CLAIM_OPEN = 1,
    CLAIM_LOST = 2, /* ROLLED_BACK as a duplicate: another group delivers it. */
};

enum { RESET_ATTEMPTS_UNIT = 8, RESET_ATTEMPTS_UNKNOWN = 7 }; /* A row has three bits for them. */

/* What feature level 4 keeps of a transaction; zeroed below it. */
struct transaction_notes {
    uint64_t sent_ms;        /* By its producer's clock, but no later than it was stored. */
    uint64_t provisional_ms; /* A check-back said "rollback", which is not final before; or 0. */
    bool denied_late;        /* That rollback came more than a grace after the half message. */
    bool yielded;            /* Its claim gave way without proof. */
    bool confirmed;          /* Its sender decided it. */
    bool contested;          /* Another group claimed it before it was stored here. */
    bool disputed;           /* It has a contradiction (which may also come later). */
    /* The attempts that rechecks and resends have reset, in RESET_ATTEMPTS_UNITs and rounded up; or
     * RESET_ATTEMPTS_UNKNOWN if they are more. Nothing reads it, but level 5's state includes it.
     */
    uint8_t reset_attempts;
};

/* A half message whose outcome is open, or is remembered. */
struct transaction {
    struct heap_node due; /* In its producer group's schedule while PENDING; among all that wait for
                             a person, by position, while EXPIRED. */
    struct list age;      /* Of its state's list, oldest first. */
    uint64_t position;    /* Of the half's stored message: commitLogOffset. */
    int64_t half_offset;  /* tranStateTableOffset: dense, never changes. */
    uint32_t size;
    uint32_t crc; /* As in struct index_entry. */
    int32_t queue_id;
    struct topic *topic; /* NULL once that topic is deleted. */
    struct producer_group *group;
    enum transaction_state state;
    enum transaction_claim claim;
    uint32_t attempts; /* Checks handed to a producer. */
    uint64_t stored_ms;
    uint64_t last_check_ms; /* 0: never. */
    /* The store has one column for both. */
    union {
        uint64_t rechecked_ms; /* While open: when its checks last began anew; 0: never. */
        uint64_t decided_ms;   /* Once decided. */
    };
    int64_t visible_offset; /* Queue offset if its commit made it visible, else -1. */
    bool settled_by_hand;
    bool expired_by_age;
    bool resent;         /* Since the last question about it. */
    bool dropped_by_cut; /* Rolled back because retention cut its message while EXPIRED. */
    struct delay delay;  /* Begins when it is committed. */
    struct transaction_notes notes;
    struct variant variant;
    /* private from here */
    bool has_identity;
    bool stored; /* The store has a row of its own for it. */
    uint8_t key_count;
    int32_t tags_hash;
    uint64_t topic_hash; /* Of its topic's name, also when that is deleted. */
    uint64_t *keys;      /* What a commit adds to the key index; gone once decided. */
    uint64_t keys_inline[2];
    uint8_t identity[16];    /* identity.h */
    struct list family;      /* A ring of those with this identity and rule. */
    uint64_t outcome_number; /* Once decided. */
    struct list outcome;     /* Decided ones, oldest first. */
    struct list dirty;
    struct list hold;            /* In its segment while PENDING. */
    struct transaction *next[2]; /* In its bucket, by position and by identity. */
    struct transaction_slab *slab;
    struct check_schedule *schedule;
};

/* Its provisional rollback is yet to be confirmed by a check, which no limit of checks prevents. */
static inline bool transaction_awaits_confirmation(const struct transaction *transaction)
{
    return transaction->last_check_ms < transaction->notes.provisional_ms;
}

/* A producer group with half messages: what the checker walks. */
struct producer_group {
    struct map_node node; /* By name. */
    struct name name;
    uint64_t pending_count;
    uint64_t expired_count;
    uint64_t halted_count; /* Of the expired ones: commits whose claim waits for an operator. */
    uint64_t denied_count; /* Of the expired ones: those whose checker has said "rollback". */
    /* private from here */
    struct map schedules;       /* One for each topic. */
    uint64_t transaction_count; /* Open and remembered; at 0 the group is forgotten. */
    uint64_t id;
    bool stored;
    struct list dirty;
};

enum {
    MODES_MAX = 65536, /* Groups that pop, or were told not to, times topics. */
};

enum {
    TRANSACTIONS_OPEN_MAX = 1000000, /* Pending and expired; more halves are refused. */
    OUTCOMES_MAX = 262144,           /* Remembered decisions; the oldest go first. */
    OUTCOME_RETENTION_MS = 30 * 60 * 1000,
};

/* --- Retention ---------------------------------------------------------------------------- */

/* How far a CUT went, or would go; both are multiples of SEGMENT_SIZE and never fall.
 *
 * Half messages lie below the entries that make them visible, so the log is needed a little further
 * back than it is readable: log_first <= position. */
struct machine_cut {
    uint64_t position;  /* Messages whose position is below are in history, or gone. */
    uint64_t log_first; /* No byte of the log below is needed any more. */
};

/* One segment of the log: the times of its entries, and what keeps it (relocation.h). */
struct machine_segment {
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t held_size;     /* Bytes of pending halves and delayed messages. */
    uint64_t pinned_size;   /* Bytes of visible messages that can be relocated, */
    uint64_t pinned_from;   /* none of which has a higher position than this. */
    uint64_t referred_from; /* The highest position of the others whose body it has; or 0. */
};

enum {
    CUT_QUEUES_MAX = 65536, /* Queues moved by one CUT, if it is more than one segment's. */
    /* Expired halves rolled back by one. The next one goes on. */
    CUT_EXPIRED_MAX = LIMITS_PICK(4096, 2),
};

/* --- Results ------------------------------------------------------------------------------ */

struct operation_result {
    enum status status;
    bool repeated; /* Nothing was applied: this is the result of an attempt with the same serial. */
    union {
        struct {
            int64_t queue_offset; /* Of the first message; half offset for a half; for a delayed
                                     one, how many were delayed before it. */
            uint64_t position;    /* Of the first stored message; they lie back to back. */
            uint32_t count;
            int32_t queue_id; /* As stored. For a duplicate: the first one's. */
            bool duplicate;   /* With a UNIQ_KEY seen before: answers are the first one's. */
        } message;
        struct {
            enum transaction_state state; /* The outcome that stands. */
            bool changed;                 /* This operation decided it. */
            int64_t queue_offset;         /* If it is COMMITTED. */
        } transaction;
        struct {
            uint32_t rejected; /* Records; */
            uint32_t first;    /* the first of them, */
            enum status why;   /* and why. */
        } carry;
        struct machine_cut cut; /* After it. */
        uint64_t locked;        /* LOCK: bit i for place i that was taken, or released. */
        uint64_t pack_id;       /* PACK_BEGIN */
        bool gone;              /* LITE_SWEEP: the queue is deleted. */
        uint64_t discarded;     /* DISCARD, EVICT: messages. LOSS_DISMISS: records. */
        uint64_t pop_ms;        /* POP, INVISIBLE: names the delivery from now on. */
    };
};

/* What applying tells the shell; all optional (NULL). Called within machine_apply. */
struct machine_events {
    void *context;
    /* The result of an operation of this entry, by its ordinal. */
    void (*on_result)(void *context, uint32_t ordinal, const struct operation *operation,
                      const struct operation_result *result);
    /* Messages became visible: [first, next) of a queue are new; or an offset was reset. */
    void (*on_queue_grown)(void *context, const struct queue *queue, int64_t first);
    /* A topic was created, changed or deleted (then topic is about to go). */
    void (*on_topic_changed)(void *context, const struct topic *topic, bool deleted);
    /* A consumer's commit has raised an offset. `from` is negative if there was none. */
    void (*on_committed)(void *context, struct slice group, const struct queue *queue, int64_t from,
                         int64_t to);
    /* Consumers have acknowledged so many messages of a topic, or committed them in its LMQs. */
    void (*on_acknowledged)(void *context, struct slice group, struct slice topic, uint64_t count);
    /* Another client owns a lite topic that this one wanted (lite_state.h). */
    void (*on_lite_lost)(void *context, const struct lite_client *client, struct slice name);
    /* Called by reads, never by apply: the entries of a run's block (pack.h), borrowed until the
     * read returns. STATUS_BUSY: it has noted the miss in the scope, which may be NULL. */
    enum status (*pack_entries)(void *context, struct index_scope *scope,
                                const struct pack_run *run, struct slice *entries);
};

/* --- Life --------------------------------------------------------------------------------- */

/* Load the state from its store. Borrows kv.
 * Errors: STATUS_CORRUPT, STATUS_IO: *error says what, to be freed. */
[[nodiscard]] enum status machine_open(struct kv *kv, const struct machine_events *events,
                                       struct machine **out, char **error);
void machine_close(struct machine *machine);

/* Log index up to which the state is complete; 0 in an empty one. */
uint64_t machine_applied_index(const struct machine *machine);
/* Of the entry that is being applied. */
uint64_t machine_entry_index(const struct machine *machine);
/* Of the payload of the entry that was applied last; 0 if none has been since the start. */
uint64_t machine_entry_position(const struct machine *machine);
uint64_t machine_clock_ms(const struct machine *machine);

/* Apply an entry; index above all before. FATAL if it cannot be decoded: the node is older than the
 * log. position is that of the payload's first byte. */
void machine_apply(struct machine *machine, uint64_t index, uint64_t position,
                   struct slice payload);

/* --- Checkpoint --------------------------------------------------------------------------- */

/* Bytes (about) that a checkpoint now would write. */
size_t machine_dirty_size(const struct machine *machine);

/* Have enough changes gathered for a checkpoint, if that is size_max bytes? Where thousands of
 * queues grew by little each, it is up to four times that: two rows of the store for each of them
 * cost more than what is in them. */
bool machine_checkpoint_due(const struct machine *machine, size_t size_max);

/* Everything that changed since the last call, as one batch with the applied index, but for what is
 * large. In a pool thread the caller has machine_checkpoint_fill() add that, once, and writes the
 * batch with kv_write (and now and then kv_flush): one at a time, in order. Then it frees the batch
 * and calls machine_checkpoint_written() from the loop. Reads by the machine see the frozen changes
 * meanwhile. A batch that cannot be written is FATAL. */
struct kv_batch *machine_checkpoint_begin(struct machine *machine);
/* Any thread: reads only what the machine leaves alone until machine_checkpoint_written(). */
void machine_checkpoint_fill(const struct machine *machine, struct kv_batch *batch);
void machine_checkpoint_written(struct machine *machine);
/* Begun and filled at once, for those who have one thread. */
struct kv_batch *machine_checkpoint(struct machine *machine);

/* Hash over the whole logical state (not of how it is cached): equal on replicas at one index.
 * 0 if the store cannot be read. */
uint64_t machine_hash(struct machine *machine);

/* --- The log below the state -------------------------------------------------------------- */

/* How far the log has been cut. What lies below log_first may be dropped once a durable checkpoint
 * says so, too. */
struct machine_cut machine_cut_done(const struct machine *machine);

/* Returns a store time after which no message of the topic has been deleted; 0 if none ever was. */
uint64_t machine_deleted_until_ms(const struct machine *machine, const struct topic *topic);

/* How far a CUT to `position` would go now (log_first: by this and further ones). What stays: the
 * newest segment, all from the first one with a pending half or a delayed message on, and those
 * that hold the body of a message that stays. */
struct machine_cut machine_cut_plan(const struct machine *machine, uint64_t position);
/* The same for as many CUTs as it takes. */
struct machine_cut machine_cut_reach(const struct machine *machine, uint64_t position);

/* What was deleted before its time because disks were full, since feature level 2. */
struct early_deletion {
    uint64_t messages;
    uint64_t segments;
    uint64_t last_ms; /* In the log's time; 0: never. */
};
struct early_deletion machine_early_deletion(const struct machine *machine);

/* Number (position / SEGMENT_SIZE) of the newest entry's segment. */
uint64_t machine_segment_newest(const struct machine *machine);

/* False for a segment that is cut, or not begun. */
bool machine_segment_find(const struct machine *machine, uint64_t number,
                          struct machine_segment *segment);

/* --- Reading ------------------------------------------------------------------------------ */

const struct topic *machine_topic_find(const struct machine *machine, struct slice name);
const struct map *machine_topics(const struct machine *machine); /* struct topic.node */
const struct group *machine_group_find(const struct machine *machine, struct slice name);
const struct map *machine_groups(const struct machine *machine); /* struct group.node */

/* Counter and time of the last change of any topic or group, for DataVersion. */
struct machine_version {
    uint64_t counter;
    uint64_t time_ms;
};
struct machine_version machine_topics_version(const struct machine *machine);
struct machine_version machine_groups_version(const struct machine *machine);

/* How many queues consumers may read: read_queue_count, and after a reduction every further queue
 * up to the last that retains or awaits a message. A topic with fewer read than write queues hides
 * the others on purpose. */
int32_t topic_readable_count(const struct topic *topic);

/* The queue, or NULL if the topic has no such queue. */
const struct queue *machine_queue_find(const struct machine *machine, struct slice topic,
                                       int32_t queue_id);

/* Read index entries [offset, …) of a queue, at most `max`; *count is how many. May read the store;
 * the broker calls it only within a scope (store_access.h).
 * In history (queue_history.h) it stops at the end of a run, and the entry may stand for a gap.
 * Errors: STATUS_IO, STATUS_CORRUPT, STATUS_BUSY, STATUS_HISTORY_*. */
[[nodiscard]] enum status machine_queue_read(struct machine *machine, const struct queue *queue,
                                             int64_t offset, uint32_t max,
                                             struct index_entry *entries, uint32_t *count);

/* First offset whose store time is >= time_ms (upper: last whose is <= time_ms), as
 * SEARCH_OFFSET_BY_TIMESTAMP answers at both ends. */
[[nodiscard]] enum status machine_queue_find_time(struct machine *machine,
                                                  const struct queue *queue, uint64_t time_ms,
                                                  bool upper, int64_t *offset);

/* Which offset the message with this physical offset has. STATUS_NOT_FOUND. */
[[nodiscard]] enum status machine_queue_find_position(struct machine *machine,
                                                      const struct queue *queue, uint64_t position,
                                                      int64_t *offset, struct index_entry *entry);

/* Offset of a group in a queue; false if it never committed one. See also soft_offsets.h. */
bool machine_offset_find(const struct machine *machine, struct slice group, struct slice topic,
                         int32_t queue_id, int64_t *offset);
/* The same if it was reset and its consumers have not taken note yet; else false. */
bool machine_offset_held(const struct machine *machine, struct slice group, struct slice topic,
                         int32_t queue_id, int64_t *offset);
/* In how many of the topic's read queues the group has an offset. */
uint32_t machine_offset_count(const struct machine *machine, struct slice group,
                              const struct topic *topic);

/* A lease on a queue; it has run out if until_ms is not above the machine's clock. */
struct machine_lock {
    struct slice client; /* Borrowed until the next apply. */
    uint64_t until_ms;
};
/* The lock of a group on a queue; false if there is none. */
bool machine_lock_find(const struct machine *machine, struct slice group, struct slice topic,
                       int32_t queue_id, struct machine_lock *out);
/* Does a group hold any lock that runs out after now_ms, in the log's time? Then its consumers are
 * orderly. */
bool machine_group_holds_lock(const struct machine *machine, struct slice group, uint64_t now_ms);
bool machine_has_locks(const struct machine *machine);

/* How a group gets the messages of a topic: PULL unless it was told otherwise. */
struct machine_mode {
    enum request_mode mode;
    int32_t share_count;
};
/* Was it told so, by name? Then it may not pop. */
bool machine_told_to_pull(const struct machine *machine, struct slice group, struct slice topic);
struct machine_mode machine_mode_find(const struct machine *machine, struct slice group,
                                      struct slice topic);
/* All that were told, in no order; at most MODES_MAX. Borrows from the machine. */
struct machine_mode_of {
    struct slice group;
    struct slice topic;
    struct machine_mode mode;
};
size_t machine_mode_count(const struct machine *machine);
void machine_modes(const struct machine *machine, struct machine_mode_of *out);

/* A half message by its position, pending or remembered; NULL. */
const struct transaction *machine_transaction_find(const struct machine *machine,
                                                   uint64_t position);
/* The status that a SETTLE with a commit, rollback or recheck would have now. */
enum status transaction_verdict(const struct transaction *transaction, enum decision decision);
/* By producer group and transaction id, the newest; NULL. */
const struct transaction *machine_transaction_find_id(const struct machine *machine,
                                                      struct slice producer_group, struct slice id);
const struct map *machine_producer_groups(const struct machine *machine); /* .node */
/* Pending ones of a group that are due at now_ms, soonest first, at most max; how many. */
uint32_t machine_transactions_due(const struct machine *machine, const struct producer_group *group,
                                  uint64_t now_ms, uint32_t max, const struct transaction **out);
/* Is called with one pending transaction of each topic of a producer group. */
typedef bool topic_filter(void *context, const struct transaction *sample);
/* The same, but only of the topics that the filter accepts. The others cost one call each, however
 * many transactions they have. */
uint32_t machine_transactions_due_if(const struct producer_group *group, uint64_t now_ms,
                                     topic_filter *filter, void *context, uint32_t max,
                                     const struct transaction **out);

/* Those in the given state (PENDING, EXPIRED, COMMITTED, ROLLED_BACK); NULL at the end. previous
 * NULL = start. Valid only until the next apply. They come in the order in which they got into that
 * state, but what was open when this replica started comes first, by position. */
const struct transaction *machine_transaction_next(const struct machine *machine,
                                                   enum transaction_state state,
                                                   const struct transaction *previous);

enum { KEY_FOUND_MAX = 64 };

/* A search for messages of a topic with a key (a word of KEYS, or the UNIQ_KEY), newest first: as
 * index entries (position, body_position, size, crc). Candidates by hash: the reader compares the
 * key. */
struct key_search {
    uint64_t begin_ms;       /* Stored from then */
    uint64_t end_ms;         /* until then, both inclusive. */
    uint64_t below;          /* Only lower positions; 0: any. */
    uint64_t body_position;  /* Only the message that is stored there; 0: any. */
    uint64_t first_position; /* With body_position: where it was stored before a relocation. */
    uint32_t max;            /* At most KEY_FOUND_MAX. */
    bool deleted_topic_too;  /* Search also if the topic does not exist now. */
    uint32_t count;
    struct index_entry entries[KEY_FOUND_MAX];
    enum { KEY_SEARCH_MEMORY, KEY_SEARCH_STORE, KEY_SEARCH_DONE } phase; /* private from here */
    uint64_t hash;
    uint64_t cut_position;
    uint64_t import_end;     /* Below this position, store times are in no order. */
    uint64_t unstored_index; /* Runs from this applied index on were searched in memory. */
    uint32_t stretch;        /* Where it goes on: of the log, */
    uint64_t next_time_ms;
    uint64_t next_applied;
};

/* All up to max are the caller's to set. */
void machine_key_search_begin(const struct machine *machine, struct slice topic, struct slice key,
                              struct key_search *search);
/* One step of it: as much as may be done in a turn of the loop. STATUS_PENDING: there is more to
 * look at, call it again, in a later turn; else it is over.
 * Errors: STATUS_CORRUPT, STATUS_IO: of the store. */
[[nodiscard]] enum status machine_key_search(struct machine *machine, struct key_search *search);

struct machine_counters {
    uint64_t messages;
    uint64_t message_bytes;
    uint64_t halves;
    uint64_t half_duplicates;
    uint64_t commits;
    uint64_t rollbacks;
    uint64_t expirations;
    uint64_t end_repeated; /* Same decision again. */
    uint64_t end_refused;  /* Contrary, foreign or unknown. */
    uint64_t checks;
    uint64_t delayed;            /* Messages that were given a delay, */
    uint64_t delayed_fired;      /* that became visible after it, */
    uint64_t delayed_dropped;    /* that went with their topic, or were recalled, */
    uint64_t delayed_waiting;    /* and the rest. */
    uint64_t message_duplicates; /* Recognised by their UNIQ_KEY, and not stored again. */
    uint64_t pending;
    uint64_t expired;
    uint64_t delayed_halves;  /* Of both, those that have a delay. */
    uint64_t delayed_commits; /* Commits that began a delay; counted from feature level 5 on. */
};

/* Messages that became visible: when sent, when committed, or after their delay. A delayed
 * transaction that was committed below feature level 5 counts twice. */
static inline uint64_t counters_visible(const struct machine_counters *counters)
{
    return counters->messages + counters->commits - counters->delayed_commits +
           counters->delayed_fired;
}

/* Since the log began: part of the state, equal on replicas. */
void machine_counters(const struct machine *machine, struct machine_counters *counters);

#endif
