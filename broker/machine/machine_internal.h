/* The machine from within: what its modules share. Private to broker/machine.
 *
 * machine.c applies entries and makes checkpoints. Each other module owns a part of one kind of
 * state, and state_kinds.c says which of its functions answers which event. */
#ifndef BROKER_MACHINE_MACHINE_INTERNAL_H
#define BROKER_MACHINE_MACHINE_INTERNAL_H

#include "broker/machine/consumers/loss_table.h"
#include "broker/machine/consumers/pop_table.h"
#include "broker/machine/consumers/subscription_table.h"
#include "broker/machine/delays/delay_table.h"
#include "broker/machine/hooks.h"
#include "broker/machine/identity/identity.h"
#include "broker/machine/items/item_table.h"
#include "broker/machine/machine.h"
#include "broker/machine/operations/operation_handlers.h"
#include "broker/machine/paged/paged_life.h"
#include "broker/machine/queues/index_page.h"
#include "broker/machine/queues/senders.h"
#include "broker/machine/runs/history_table.h"
#include "broker/machine/segments/relocation.h"
#include "broker/machine/segments/segment_table.h"
#include "broker/machine/state/clock_steps.h"
#include "broker/machine/state/feature.h"
#include "broker/machine/state/keys.h"
#include "broker/machine/state/rows.h"
#include "broker/machine/state/transaction_index.h"
#include "broker/machine/state_kind.h"
#include "broker/machine/store_access.h"
#include "broker/machine/transactions/claims.h"
#include "broker/machine/transactions/review_table.h"

/* Expired half messages are copied here, by reference, for whoever looks after them. */
#define TOPIC_CHECK_EXPIRED "TRANS_CHECK_MAX_TIME_TOPIC"

enum {
    CHUNK_ENTRIES_MAX = LIMITS_PICK(256, 20),
    /* Of indexes, what is written and kept for reading. The rest is bounded by how often
     * checkpoints are made. */
    PARTS_CLEAN_MAX = LIMITS_PICK(4 * 1024, 4) * 1024,
    /* Words of KEYS (and the UNIQ_KEY) by which one message can be found. */
    MESSAGE_KEYS_MAX = TRANSACTION_KEYS_MAX,
    /* (group, topic) pairs with offsets. */
    OFFSET_ROWS_MAX = 1024 * 1024,
    /* Outcomes forgotten for their age in one entry: a long pause must not cost a long stall. */
    FORGET_MAX = LIMITS_PICK(4096, 4),
    TRANSACTIONS_PER_SLAB = 256,
    /* Messages recognised when they are sent again, of all topics: about 110 MB. */
    UNIQUES_MAX = 1000000,
    /* What a row costs besides its content, for machine_dirty_size(). */
    INDEX_KEY_OVERHEAD = 40,
    QUEUE_ROW_OVERHEAD = 48,
    /* Bytes of change that are worth writing the rows of a queue. */
    QUEUE_ROWS_WORTH = 2048,
};

/* One message of a MESSAGE operation, checked but not yet written. */
struct checked_message {
    struct queue *queue;
    const uint8_t *bytes;
    struct slice properties;
    uint32_t size;
    uint32_t crc;
};

/* What the index needs of a message's properties. */
struct message_terms {
    int32_t tags_hash;
    uint32_t key_count;
    uint64_t keys[MESSAGE_KEYS_MAX];
    struct slice unique_key;     /* Empty without. */
    struct slice producer_group; /* Empty without. */
    struct slice transaction_id; /* Empty without. */
};

/* Keys since a checkpoint, in log order. */
struct key_run {
    struct key_entry *entries;
    size_t count;
    size_t capacity;
};

/* A message that is recognised when it is sent again. */
struct unique {
    struct map_node node; /* If it is the newest of its key. */
    bool newest;
    uint8_t hash[UNIQUE_HASH_SIZE];
    int32_t queue_id;
    int64_t queue_offset;
    uint64_t position;
    uint64_t until_ms;
};

/* An entry of a queue's index. Has no padding, so it serves as a map key. */
struct index_place {
    uint64_t topic_id;
    int64_t queue_id;
    int64_t offset;
};

/* Packed index entries from offset `first` on. */
struct index_chunk {
    int64_t first;
    struct buf entries;
};

static inline struct slice index_chunk_from(const struct index_chunk *chunk, int64_t offset)
{
    return slice_from(buf_slice(&chunk->entries),
                      (size_t)(offset - chunk->first) * INDEX_ENTRY_SIZE);
}

/* The pending transactions of one producer group in one topic. */
struct check_schedule {
    struct map_node node; /* By topic_hash. */
    uint64_t topic_hash;
    struct heap due;            /* struct transaction.due by (due_ms, position) */
    uint64_t transaction_count; /* Open and remembered; at 0 the schedule is freed. */
};

/* The latest commits, numbered from 0 (commit_history.c). */
struct commit_history {
    uint64_t first; /* [first, next) are in memory; first begins a row. */
    uint64_t next;
    uint64_t floor_ms;     /* No commit before `first` is later; 0: there is none. */
    uint64_t unindexed_ms; /* The same of commits that never got into the key index. */
    uint64_t written;      /* The first that no checkpoint has. */
    bool head_dirty;
    struct commit_row **rows; /* A ring of COMMIT_ROWS_MAX; NULL before the first commit. */
    uint64_t *buckets;        /* 1 + the number of the latest commit in each; 0: none. */
};

/* While loading: what has been read so far, by id. Rows come in order of their ids. */
struct loader {
    struct producer_group **groups;
    size_t group_count;
    uint64_t unique_next; /* As the head says. */
};

struct machine {
    struct kv *kv;
    struct machine_events events;
    struct meta_row meta; /* counters.pending and .expired included */
    uint32_t feature_level;
    struct identity_rule rule;
    struct map users;
    uint64_t users_version;
    struct item_table items;
    struct senders senders;
    struct history_state history;

    /* The add-ons' state, which only they can see into (hooks.h). */
    struct lite_state *lite;
    struct pack_table *packs;
    struct machine_backup *backup;
    struct mirror *mirror;

    /* The entry being applied. */
    uint64_t entry_index;
    uint64_t entry_position;
    struct checked_message *batch;
    size_t batch_capacity;

    struct map topics;
    struct list topics_dirty;
    const struct topic *topic_last; /* Of the message before: mostly that of the next, too. */
    struct map topics_by_id;

    struct list queues_dirty;
    size_t queues_dirty_count; /* Since the last checkpoint, also of those deleted since. */
    struct list queues_grown;
    struct list queues_touched; /* Those that grew in the newest segment. */
    struct list parts_dirty;    /* Of indexes of queues. */
    struct list parts_writing;
    struct part_write *parts_frozen; /* What of those that are being written is new. */
    size_t parts_frozen_count;
    struct list parts_clean; /* Least recently used first. */
    size_t parts_clean_size;

    struct map groups;
    struct list groups_dirty;

    struct map offsets;
    struct map offsets_by_topic; /* name_lists.h */
    struct map offsets_by_group;
    struct list offsets_dirty;
    struct list offsets_soft; /* See soft_offsets.h: the rows that are yet to be logged. */
    uint64_t soft_era;
    size_t offset_count; /* In all rows, with those that are OFFSET_NONE. */
    size_t queue_count;  /* Of all topics. */
    size_t topics_told;  /* Bytes of all topics in a registration, about. */
    size_t offsets_held; /* Asked for by every pull, and nearly always 0. */

    struct map locks;
    struct map lock_groups;
    struct heap locks_due; /* By when they run out. */
    struct list locks_dirty;
    struct list locks_renewed; /* See lock_renewals.h: the least recent first. */

    struct map pop_places; /* By group and topic. */
    struct list popped_dirty;
    uint64_t popped_count; /* Resident ones. */
    uint64_t popped_paged_count;
    struct list spills_dirty; /* struct pop_spill */
    struct list spills_cut;

    struct map modes;
    struct list modes_dirty;

    struct map producer_groups;
    struct list producer_groups_dirty;
    struct transaction_index transactions; /* By position. */
    struct transaction_index identities;
    struct transaction_index variants;
    struct review_state review;
    struct list ages[TRANSACTION_EXPIRED + 1];
    struct heap expired; /* struct transaction.due by position */
    struct heap claims;  /* The same, of pending transactions with an open claim. */
    uint64_t claims_halted;
    struct commit_history commit_history;
    struct map peers;
    struct list outcomes;
    struct list transactions_dirty;
    struct list slabs;          /* Those with room. */
    uint64_t orphans;           /* Open ones whose topic is deleted. */
    uint64_t outcomes_written;  /* Number of the first that no checkpoint has. */
    uint64_t outcome_row_first; /* Number of the first row in the store. */

    struct map delayed;   /* By position. */
    struct heap schedule; /* struct delayed.due */
    struct list delayed_dirty;
    struct delay_topics *delay_topics; /* Of the paged ones; the three above have the others. */

    struct key timers_unindexed; /* Where the schedule is yet to be indexed; empty: nowhere. */

    struct map expiring;      /* Tables (paged/expiring.h), */
    struct heap expiring_due; /* and when their generations change. */

    struct map unique_keys; /* By hash. */
    struct unique *unique_ring;
    uint64_t unique_capacity;  /* A power of two; 0 at first. */
    uint64_t uniques_written;  /* Number of the first that no checkpoint has. */
    uint64_t unique_row_first; /* Number of the first row in the store. */

    struct key_run keys;
    struct key_run keys_frozen;   /* In the batch being written. */
    uint64_t keys_frozen_applied; /* Its applied index, */
    uint64_t keys_frozen_ms;      /* and its clock. */
    uint32_t keys_trimmed;        /* Stretches of the log, from the first, whose runs are gone. */
    struct index_pages pages;

    /* From the segment of meta.log_first to that of the newest entry. */
    struct segment *segments;
    size_t segment_count;
    size_t segment_capacity;

    struct map relocations;      /* By original position, */
    struct map relocated_bodies; /* and by that of the copy. */
    uint64_t relocated_size;
    struct early_deletion early_deletion;
    struct loss_table losses;
    struct subscription_table subscriptions;
    struct map settlements; /* By subject, oldest first. */
    struct map settlement_guards;
    struct clock_steps clock_steps;

    struct paged *paged;
    struct index_scope *index_scope; /* NULL: reads of indexes and paged rows block. */

    struct loader *loader; /* Only within machine_open(). */

    struct kv_batch *deletes; /* For the next checkpoint, before its puts. */
    size_t dirty_size;
    bool checkpointing;
};

/* The log position of bytes of the operation that is being applied: that of a message, in whichever
 * form it is stored. */
static inline uint64_t position_within(const struct machine *machine,
                                       const struct operation *operation, const uint8_t *bytes)
{
    ASSERT(bytes >= operation->body.data && bytes <= operation->body.data + operation->body.size);
    return machine->entry_position + operation->offset + OPERATION_HEADER_SIZE +
           (uint64_t)(bytes - operation->body.data);
}

/* --- machine.c ---------------------------------------------------------------------------- */

/* Of all the state that is never left to the store. */
uint64_t machine_memory_hash(struct machine *machine);

/* --- machine_state.c ---------------------------------------------------------------------- */

/* What the store gave contradicts what was written to it. Returns STATUS_CORRUPT. */
enum status machine_note_damage(struct machine *machine);
/* Apply cannot go on, because a read of the store failed. */
_Noreturn void machine_give_up(const struct machine *machine, enum status status);

/* Commutative hash of one item of the state. */
uint64_t machine_item_hash(enum key_family family, struct slice key, struct slice value);

/* --- machine_message.c -------------------------------------------------------------------- */

/* Tags, keys and names of a message; keys are hashed for the topic. */
void message_terms_read(struct slice properties, uint64_t topic_hash, struct message_terms *terms);
/* Make a message visible: by the operation at `position`, at whose place it is read from now on.
 * The queue offset it got. */
int64_t message_show(struct machine *machine, struct queue *queue,
                     const struct hidden_message *message, uint64_t position);
/* It is applied soon: have its queue in the cache by then, if that is of the topic of the message
 * before it, as it mostly is. */
void message_foresee(const struct machine *machine, const struct operation *operation);
/* The queue of a stored message, as far as it may be stored. */
enum status message_queue_find(struct machine *machine, struct slice topic, int32_t queue_id,
                               struct queue **queue);

/* --- machine_topic_change.c --------------------------------------------------------------- */

void topic_change(struct machine *machine, const struct operation_topic_put *put,
                  struct operation_result *result);
void topic_remove(struct machine *machine, struct slice name, struct operation_result *result);

/* --- machine_topic.c ---------------------------------------------------------------------- */

/* Create or change a topic. Errors (nothing changed): STATUS_TOPIC_INVALID,
 * STATUS_INVALID_ARGUMENT, STATUS_LIMIT. */
enum status topic_put(struct machine *machine, const struct topic_spec *config);
/* Deletion takes two steps. Between them the caller removes whatever refers to the topic. */
void topic_delete_begin(struct machine *machine, struct topic *topic);
void topic_delete_end(struct machine *machine, struct topic *topic);
struct topic *topic_find(const struct machine *machine, struct slice name);
/* Borrows from the topic. */
struct topic_spec topic_current_spec(const struct topic *topic);
/* The caller raises topic_grown next. */
struct topic *topic_create(struct machine *machine, const struct topic_spec *config);
/* NULL if there is none. */
struct topic *topic_by_id(const struct machine *machine, uint64_t id);
/* Give it at least `count` queues. */
void topic_queues_grow(struct machine *machine, struct topic *topic, uint32_t count);
enum status topic_load(struct machine *machine, struct slice key, struct slice value);
void topics_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t topics_hash(const struct machine *machine);
void topics_close(struct machine *machine);
/* Of the name, as in keys of messages. */
static inline uint64_t topic_hash_of(const struct topic *topic)
{
    return topic->node.hash;
}

/* --- machine_queue.c ---------------------------------------------------------------------- */

/* Make a message visible: it takes the queue's next offset. */
int64_t queue_append(struct machine *machine, struct queue *queue, const struct index_entry *entry);
/* Have those who wait at it look again. */
void queue_report(struct machine *machine, struct queue *queue);
/* Tell of all queues that grew. */
void queues_report_grown(struct machine *machine);
void queue_init(struct queue *queue, struct topic *topic, int32_t id);
/* It is about to get a message. One of thousands is in no cache. */
static inline void queue_prefetch(const struct queue *queue)
{
    enum { LINE = 64 };
    for (size_t at = 0; at < sizeof *queue; at += LINE) {
        __builtin_prefetch((const uint8_t *)queue + at, 1);
    }
}
void queue_mark_dirty(struct machine *machine, struct queue *queue);
/* The queue lies elsewhere now; `from` is what it was. */
void queue_moved(struct machine *machine, struct queue *queue, struct queue *from);
void queue_close(struct machine *machine, struct queue *queue);
/* It drops its messages, and continues at this higher offset. */
void queue_begin_at(struct machine *machine, struct queue *queue, int64_t offset);
/* Messages before this offset are gone. */
void queue_cut(struct machine *machine, struct queue *queue, int64_t offset_first);
enum status queue_load(struct machine *machine, struct slice key, struct slice value);
void queues_checkpoint(struct machine *machine, struct kv_batch *batch);

/* --- machine_index_fetch.c ---------------------------------------------------------------- */

/* Reads the chunk that holds an entry. Any thread. Errors: STATUS_NOT_FOUND, or as kv_get(). */
[[nodiscard]] enum status index_chunk_read(struct kv *kv, const struct index_place *place,
                                           struct index_chunk *chunk);
/* Takes up to *count entries from the current scope, or records the miss. */
[[nodiscard]] enum status index_scope_read(struct machine *machine, const struct index_place *place,
                                           struct index_entry *entries, uint32_t *count);

/* --- machine_queue_index.c ---------------------------------------------------------------- */

/* As queue_prefetch(), for its last part. */
void queue_index_prefetch(const struct queue *queue);
/* The entry of offset_next. */
void queue_index_append(struct machine *machine, struct queue *queue,
                        const struct index_entry *entry);
/* The queue lies elsewhere now. */
void queue_index_moved(struct queue *queue);
/* What is below the local first offset is gone; `before` is what that was. */
void queue_index_cut(struct machine *machine, struct queue *queue, int64_t before);
void queue_index_close(struct machine *machine, struct queue *queue);
/* What is new is the next checkpoint's: it stays as it is until that is in the store. */
void queue_indexes_freeze(struct machine *machine);
void queue_indexes_fill(const struct machine *machine, struct kv_batch *batch); /* Any thread. */
void queue_indexes_written(struct machine *machine);
/* Caches a stored chunk around `offset`, unless that entry is in memory already. */
void queue_index_cache(struct machine *machine, struct queue *queue, int64_t offset,
                       const struct index_chunk *chunk);
/* Copies the newest entries, at least all that no finished checkpoint has. */
void queue_index_copy_tail(const struct queue *queue, struct index_chunk *tail);
/* After all queues are closed. */
void queue_indexes_close(struct machine *machine);

/* --- machine_group.c ---------------------------------------------------------------------- */

void group_change(struct machine *machine, const struct operation_group_put *put,
                  struct operation_result *result);
enum status group_load(struct machine *machine, struct slice key, struct slice value);
void groups_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t groups_hash(const struct machine *machine);
void groups_close(struct machine *machine);

/* --- machine_offset.c --------------------------------------------------------------------- */

/* Set the offset of a group that pops: it may go anywhere, and nobody need take note.
 * Errors: STATUS_LIMIT. */
[[nodiscard]] enum status offset_move(struct machine *machine, struct slice group,
                                      struct topic *topic, int32_t queue_id, int64_t offset);
/* No group stands beyond the end of a queue afterwards. */
void offsets_lower_to_ends(struct machine *machine);
static inline void acknowledged_report(const struct machine *machine, struct slice group,
                                       struct slice topic, uint64_t count)
{
    if (count > 0 && machine->events.on_acknowledged != NULL) {
        machine->events.on_acknowledged(machine->events.context, group, topic, count);
    }
}
/* The offsets of one consumer group in one topic. */
struct offset_row;
/* Returns the work that it did, in queues. */
typedef size_t offset_row_visit(void *context, const struct offset_row *row, struct slice group,
                                struct slice topic);
/* Visit all rows, in steps. Cursor, budget and results are those of machine_backlog_scan(). */
[[nodiscard]] enum status offsets_scan(const struct machine *machine, struct buf *cursor,
                                       size_t budget, offset_row_visit *visit, void *context);
/* NULL if the group has no offsets there. */
struct offset_row *offset_row_find(const struct machine *machine, struct slice group,
                                   struct slice topic);
/* Forget all offsets in a topic, or all of a group. */
void offsets_delete_topic(struct machine *machine, struct topic *deleted);
void offsets_delete_group(struct machine *machine, struct slice group);
void offsets_delete_pair(struct machine *machine, struct slice group, struct slice topic);
enum status offsets_load(struct machine *machine, struct slice key, struct slice value);
void offsets_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t offsets_hash(const struct machine *machine);
void offsets_close(struct machine *machine);

/* --- machine_transaction.c ---------------------------------------------------------------- */

/* If it is a half message, which is applied soon: starts to fetch its first bytes and its last. */
void half_expect(const struct operation *operation);
/* Outcomes that are too many or too old. */
void transactions_forget(struct machine *machine);
/* A topic goes, comes (again), or gains readable queues. */
void transactions_topic_deleted(struct machine *machine, struct topic *topic);
void transactions_topic_created(struct machine *machine, struct topic *topic);

/* Commit an open transaction by the operation at `position`.
 * Errors: STATUS_TOPIC_UNKNOWN  the transaction is EXPIRED instead. */
enum status transaction_commit(struct machine *machine, struct transaction *transaction,
                               uint64_t position);

/* --- machine_claim.c ---------------------------------------------------------------------- */

/* Ends the open twins of a transaction that another group delivers. Results as CLAIM. */
enum status twins_give_way(struct machine *machine, const struct operation_claim *claim);
void end_as_duplicate(struct machine *machine, struct transaction *transaction);
/* Lets claims find a commit, whose message is at `entry`. */
void commit_remember(struct machine *machine, const uint8_t *identity,
                     const struct variant *variant, uint64_t topic_hash,
                     const struct index_entry *entry);

/* Open a claim, or resume it; false, and nothing changes, if the transaction cannot claim. */
bool claim_open(struct machine *machine, struct transaction *transaction,
                struct operation_result *result);

/* Take a valid END that opens, repeats or contradicts a claim; false for an ordinary decision. */
bool claim_take_end(struct machine *machine, struct transaction *transaction,
                    const struct operation_end *end, struct operation_result *result);

/* The operation at `position` has committed the transaction. */
void claim_note_commit(struct machine *machine, struct transaction *transaction, uint64_t position);

/* --- commit_history.c --------------------------------------------------------------------- */

/* The feature level is about to reach 3. */
void commit_history_begin(struct machine *machine);
/* Starts to fetch the memory that commit_history_add() will need. */
void commit_history_expect(const struct machine *machine, const uint8_t *identity);
/* A commit with this identity, at that time. */
void commit_history_add(struct machine *machine, const uint8_t *identity,
                        const struct variant *variant, uint64_t time_ms);
enum status commit_history_load(struct machine *machine, struct slice key, struct slice value);
void commit_history_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t commit_history_hash(const struct machine *machine);
void commit_history_close(struct machine *machine);

/* --- machine_peer.c ----------------------------------------------------------------------- */

enum status peer_load(struct machine *machine, struct slice key, struct slice value);
void peers_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t peers_hash(const struct machine *machine);
void peers_close(struct machine *machine);

/* --- machine_transaction_table.c ---------------------------------------------------------- */

struct transaction *transaction_new(struct machine *machine);
/* `topic` may be NULL. */
void transaction_set_topic(struct transaction *transaction, struct topic *topic);
/* Take it out of every list, map and schedule, and free it. */
void transaction_free(struct machine *machine, struct transaction *transaction);
void transaction_mark_dirty(struct machine *machine, struct transaction *transaction);
/* Add it to (step 1) or take it from (-1) its queue's waits, around a change of claim or topic. */
void transaction_count_wait(const struct transaction *transaction, int64_t step);
/* Into the maps and counts; its fields are set. */
void transaction_link(struct machine *machine, struct transaction *transaction);
/* Change its state, with lists, schedule and counts. Only for transaction_move(). */
void transaction_set_state(struct machine *machine, struct transaction *transaction,
                           enum transaction_state state, uint64_t due_ms);
/* Into the schedule of its state, if that has one. */
void transaction_schedule(struct machine *machine, struct transaction *transaction,
                          uint64_t due_ms);
/* Walk all, of any state: NULL to begin with, NULL at the end. The present one must stay where it
 * is until the next step. */
struct transaction *transaction_walk(const struct machine *machine, struct transaction *previous);
struct producer_group *producer_group_get(struct machine *machine, struct slice name);
void transactions_close(struct machine *machine);

/* --- machine_transaction_store.c ---------------------------------------------------------- */

enum status producer_group_load(struct machine *machine, struct slice key, struct slice value);
enum status transaction_load(struct machine *machine, struct slice key, struct slice value);
enum status outcomes_load(struct machine *machine, struct slice key, struct slice value);
/* After all rows: is the sequence of outcomes whole? */
enum status outcomes_check(const struct machine *machine);
void transactions_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t transactions_hash(const struct machine *machine);

/* --- machine_lock.c ----------------------------------------------------------------------- */

/* Drop what ran out long ago. */
void locks_forget(struct machine *machine);
void locks_delete_topic(struct machine *machine, struct topic *deleted);
void locks_delete_group(struct machine *machine, const struct operation *deletion);
enum status lock_load(struct machine *machine, struct slice key, struct slice value);
void locks_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t locks_hash(const struct machine *machine);
void locks_close(struct machine *machine);

/* --- machine_mode.c ----------------------------------------------------------------------- */

void modes_delete_topic(struct machine *machine, struct topic *deleted);
/* From the second version on, those who pull get what was popped and not acknowledged. */
void modes_delete_group(struct machine *machine, const struct operation *deletion);
enum status mode_load(struct machine *machine, struct slice key, struct slice value);
void modes_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t modes_hash(const struct machine *machine);
void modes_close(struct machine *machine);

/* machine_user.c */
void user_change(struct machine *machine, const struct operation_user_put *put,
                 struct operation_result *result);
enum status user_load(struct machine *machine, struct slice key, struct slice value);
void users_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t users_hash(const struct machine *machine);
void users_close(struct machine *machine);

/* --- machine_unique.c --------------------------------------------------------------------- */

/* What became of a message of that UNIQ_KEY; NULL if the topic has no window or does not remember
 * one. Valid until the next is added or forgotten. */
const struct unique *unique_find(const struct machine *machine, const struct topic *topic,
                                 struct slice key);
/* The message at this position is no more: the next one with its key is another. */
void unique_end(struct machine *machine, const struct topic *topic, struct slice key,
                uint64_t position);
/* Remember what is answered for a message, if its topic has a window. */
void unique_add(struct machine *machine, const struct topic *topic, struct slice key,
                const struct operation_result *result);
/* Answer as the first one was answered. */
void unique_answer(struct machine *machine, const struct unique *unique,
                   struct operation_result *result);
/* Drop those whose window is over. */
void uniques_forget(struct machine *machine);
enum status uniques_load(struct machine *machine, struct slice key, struct slice value);
/* After all rows: are all there that the head names? */
enum status uniques_check(const struct machine *machine);
void uniques_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t uniques_hash(const struct machine *machine);
void uniques_close(struct machine *machine);

/* --- machine_key.c ------------------------------------------------------------------------ */

uint64_t message_key_hash(uint64_t topic_hash, struct slice key);
void key_add(struct machine *machine, uint64_t hash, const struct index_entry *entry);
/* What came is the next checkpoint's. */
void keys_freeze(struct machine *machine, struct kv_batch *batch);
void keys_fill(const struct machine *machine, struct kv_batch *batch); /* Any thread. */
void keys_checkpoint_written(struct machine *machine);
/* Runs below this applied index are in the store; the others are in memory, or yet to come. */
uint64_t keys_unstored_index(const struct machine *machine);
uint64_t keys_hash(const struct machine *machine); /* Of those in memory. */
/* Adds the others to *hash. Any thread. Errors as kv_iterator_close(); STATUS_NOT_FOUND  a page is
 * missing or is not its filter's. */
enum status stored_keys_hash(struct kv *kv, uint64_t cut_position, uint64_t unstored_index,
                             uint64_t *hash);
void keys_close(struct machine *machine);

/* --- machine_cut.c ------------------------------------------------------------------------ */

enum status early_deletion_load(struct machine *machine, struct slice key, struct slice value);
uint64_t early_deletion_hash(const struct machine *machine);

/* --- machine_clock_steps.c ---------------------------------------------------------------- */

enum status clock_steps_load(struct machine *machine, struct slice key, struct slice value);
uint64_t clock_steps_hash(const struct machine *machine);

/* machine_feature.c */
/* Errors: as kv_get(); STATUS_REFUSED  this build does not support the stored level. */
[[nodiscard]] enum status feature_level_load(struct machine *machine);
void feature_level_checkpoint(const struct machine *machine, struct kv_batch *batch);

#endif
