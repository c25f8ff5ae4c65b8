/* Lite queues: the lite topics of a parent topic, and the LMQs, whose `topic` is empty.
 *
 * A queue is made by its first message, and refers to messages of ordinary queues. Queues, their
 * entries and their groups' cursors are paged rows (paged.h), so every function here that returns a
 * status may also fail as paged_get() does. Subscriptions and the counts of each topic are
 * resident. Feature level 3. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_STATE_H
#define BROKER_FEATURES_LITE_STATE_LITE_STATE_H

#include "broker/features/lite/state/lite_totals.h"
#include "broker/machine/consumers/pops.h"
#include "broker/machine/machine.h"
#include "broker/machine/paged/paged.h"

enum {
    LITE_WINDOW = POP_OFFSETS_MAX, /* Offsets of one queue that a group can have in delivery. */
    LITE_SUBSCRIPTIONS_MAX = 262144,
    LITE_CLIENTS_MAX = 65536,
    /* A client lists its subscriptions while it adds one, and the list may arrive second. */
    LITE_SYNC_GRACE_MS = 5000,
};

/* Borrows. The name is valid for its kind (lite_names.h). */
struct lite_place {
    struct slice topic;
    struct slice name;
};

/* --- Queues ------------------------------------------------------------------------------- */

struct lite_queue {
    int64_t first; /* [first, next). The first ones may be cut already, and await a sweep. */
    int64_t next;
    uint64_t first_position; /* Of the entry `first`, or of the last that it had; 0: emptied. */
    uint64_t last_ms;        /* Of the last message. */
    uint64_t born_position;  /* private: of its message 0. */
    uint64_t filed_ms;       /* private: under which it is listed by age. */
    uint64_t swept_index;    /* private: the log entry of its last sweep. */
    uint64_t first_feed;     /* private: of that entry. */
};

struct lite_entry {
    struct index_entry entry;
    int64_t parent_offset;
    uint64_t feed; /* In an LMQ: lmq_feeds.h. Else 0. */
};

/* STATUS_NOT_FOUND, and *queue is zeroed, if there is none. */
WARN_UNUSED enum status lite_queue_read(const struct machine *machine, struct lite_place place,
                                        struct lite_queue *queue);
/* All of [offset, offset + count), which lies within the queue. */
WARN_UNUSED enum status lite_entries_read(const struct machine *machine, struct lite_place place,
                                          int64_t offset, uint32_t count,
                                          struct lite_entry *entries);
/* The first offset that retention has not cut and that was stored at time_ms or later. In an LMQ
 * any entry from there on may be deleted all the same (lite_entry_is_deleted()). */
WARN_UNUSED enum status lite_queue_search(const struct machine *machine, struct lite_place place,
                                          const struct lite_queue *queue, uint64_t time_ms,
                                          int64_t *offset);

/* The queues of a topic by rising name, from behind `after`, which may be empty. */
void lite_queues_begin(struct paged_walk *walk, const struct machine *machine,
                       struct lite_place after, uint32_t ahead);
/* STATUS_NOT_FOUND at the end. The name is borrowed as a paged key is. */
WARN_UNUSED enum status lite_queues_next(struct paged_walk *walk, struct slice *name,
                                         struct lite_queue *queue);

enum lite_age { LITE_AGE_POSITION = 'p', LITE_AGE_TIME = 't' };

/* The queues whose first entry lies below a position, or that may have had no message since a time.
 * A LITE_SWEEP takes each off the list, or some of its entries. */
void lite_aged_begin(struct paged_walk *walk, const struct machine *machine, struct slice topic,
                     enum lite_age age, uint64_t below, uint32_t ahead);
WARN_UNUSED enum status lite_aged_next(struct paged_walk *walk, struct slice *name);

/* A topic that has lite queues. */
struct lite_space {
    struct map_node node;
    struct name topic;
    uint64_t queues;
    uint64_t entries;
    uint64_t emptied;  /* Of the queues: retention has left only their offsets. */
    struct list dirty; /* private */
};

const struct map *lite_spaces(const struct machine *machine);
/* NULL if the topic has no lite queue. */
const struct lite_space *lite_space_find(const struct machine *machine, struct slice topic);

/* --- Cursors ------------------------------------------------------------------------------ */

enum lite_slot_state { LITE_SLOT_HELD = 1, LITE_SLOT_SUSPENDED = 2, LITE_SLOT_ACKED = 3 };

/* How far a consumer group is in a queue, and the messages from there on that were delivered. */
struct lite_cursor {
    bool stored;       /* False: the group has not begun, and stands at the first message. */
    bool moved;        /* By a reset that no puller has followed yet. */
    int64_t offset;    /* The first that is not acknowledged. */
    uint64_t version;  /* The position of its last change, or of the queue's message 0. */
    uint32_t attempts; /* Deliveries of that message that count against the retry limit. */
    uint64_t attempt;  /* Of the last pop. */
    uint32_t count;
    struct lite_slot {
        enum lite_slot_state state;
        uint32_t deliveries;
        uint64_t pop_ms;
        uint64_t due_ms;
    } slots[LITE_WINDOW];
};

/* Reads both. STATUS_NOT_FOUND if there is no such queue. */
WARN_UNUSED enum status lite_cursor_read(const struct machine *machine, struct lite_place place,
                                         struct slice group, struct lite_queue *queue,
                                         struct lite_cursor *cursor);

/* Up to `max` messages that a pop may take, as bits from cursor->offset on. If deliveries block the
 * queue, it is 0 and *until_ms is their end; otherwise that is 0. */
uint32_t lite_cursor_choose(const struct lite_cursor *cursor, const struct lite_queue *queue,
                            uint64_t attempt, uint64_t now_ms, uint32_t max, uint64_t *until_ms);
/* Whether a pop would be one more delivery of the message at cursor->offset + slot. */
bool lite_cursor_counts(const struct lite_cursor *cursor, uint32_t slot, uint64_t attempt);

/* --- Subscriptions ------------------------------------------------------------------------ */

/* Fields marked as hints are neither stored nor hashed, and differ between replicas. */

/* One consumer instance in a group and parent topic. It exists while it has subscriptions. */
struct lite_client {
    struct map_node node; /* By lite_client_key(). */
    struct slice group;   /* These three borrow from the key. */
    struct slice topic;
    struct slice id;
    size_t count;
    struct list subscriptions;
    struct list ready;   /* Hint: subscriptions that may have a message for it. */
    struct heap resting; /* Hint: those that may have one from some time on. */
    struct list woken;
    uint64_t seen_ms;      /* Hint, for the leader's use. */
    uint64_t last_attempt; /* The same. */
    uint8_t key[];
};

struct lite_subscription {
    struct lite_client *client;
    struct slice name;
    uint64_t stamp; /* Of its ADD; 0 if a REPLACE made it. In an exclusive group the latest owns. */
    struct list ready; /* In its client's `ready`. */
    struct list in_client;
    /* private from here */
    struct heap_node resting;
    struct map_node node;
    struct list in_audience;
    struct lite_audience *audience;
    uint64_t mark;
    uint8_t key[];
};

/* Appends. */
void lite_client_key(struct slice group, struct slice topic, struct slice id, struct buf *out);
const struct map *lite_clients(const struct machine *machine);
/* Both are NULL if there is none, and valid until the next apply. The second accepts NULL. */
struct lite_client *lite_client_find(const struct machine *machine, struct slice group,
                                     struct slice topic, struct slice id);
struct lite_subscription *lite_subscription_find(const struct machine *machine,
                                                 const struct lite_client *client,
                                                 struct slice name);
/* The subscription of a group that owns a queue if the group is exclusive; NULL if it has none. */
const struct lite_subscription *lite_owner(const struct machine *machine, struct lite_place place,
                                           struct slice group);
/* Whether its group is shared, or it is the owner. */
bool lite_subscription_reads(const struct machine *machine,
                             const struct lite_subscription *subscription);

/* The hints. Apply makes a subscription ready whenever it may have gained a message. */

/* It has none now, nor before until_ms; 0: not until its queue or cursor changes. */
void lite_subscription_rest(struct lite_subscription *subscription, uint64_t until_ms);
/* It has had its turn: other subscriptions of the client, and other clients, come first. */
void lite_subscription_yield(struct lite_subscription *subscription);
/* Make ready what rests until now_ms or earlier. */
void lite_client_rouse(struct lite_client *client, uint64_t now_ms);
/* The next client that has gained a ready subscription; NULL. */
struct lite_client *lite_client_woken(struct machine *machine);

#endif
