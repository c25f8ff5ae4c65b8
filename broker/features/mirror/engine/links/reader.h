/* Reads one queue in order, with several pulls under way. A queue that the broker refuses to pull
 * (a write-only topic, or 4.9's op topic) is read through its index, one message at a time.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_READER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_READER_H

#include "broker/features/mirror/engine/links/call.h"
#include "common/remoting/message.h"

/* Bounds the responses that several readers hold or expect, and their rate. */
struct flow {
    size_t slots;
    size_t slots_max;
    bool paused;    /* By the owner: ask for nothing more. */
    uint64_t bytes; /* Delivered in all. */
};

static inline bool flow_has_room(const struct flow *flow)
{
    return !flow->paused && flow->slots < flow->slots_max;
}

enum reading {
    READ_WAITING,
    READ_DATA,
    READ_MOVED,  /* The queue now begins above `next`, at `first`. */
    READ_BEYOND, /* The queue ends below `next`. */
    READ_FAILED, /* `failed` says why. */
};

enum index_question { INDEX_ENTRIES, INDEX_FIRST, INDEX_END, INDEX_PROBE };

struct reader {
    struct peer *peer;
    struct flow *flow;
    struct waker *waker; /* May be NULL. */
    struct slice topic;
    int32_t queue_id;
    int64_t next;  /* The next offset to deliver. */
    int64_t first; /* The queue's bounds, as last reported. */
    int64_t end;
    int64_t gone; /* Lower offsets have expired, although the broker may report a lower `first`. */
    int64_t position; /* In the broker's commit log, of the last valid message that has arrived. */
    struct call failed;
    bool at_end; /* It failed because the queue ends at `next`. */
    /* private from here */
    int64_t asked;
    int64_t limit;
    int32_t stride; /* How many messages a pull is expected to return. */
    uint32_t full_pulls;
    uint32_t shrinkings;
    bool by_index;
    uint32_t listings;
    size_t slot_count;
    struct list slots;
    struct call index;
    enum index_question question; /* That `index` asks. */
    int64_t probe_low;            /* The index begins between these two, inclusive. */
    int64_t probe_high;
    struct call delivered;
};

/* Borrows all arguments for life. The reader must not move. */
void reader_init(struct reader *reader, struct peer *peer, struct flow *flow, struct slice topic,
                 int32_t queue_id);
/* Drops what is under way and frees all memory. */
void reader_seek(struct reader *reader, int64_t offset);

/* Asks for messages below `limit`, as far as the flow has room. False if it ran out of room. */
bool reader_ask(struct reader *reader, int64_t limit);
/* If nothing is under way, asks the broker to respond when the next message arrives. False if that
 * is impossible: raise `end` instead. */
bool reader_watch(struct reader *reader);

/* If nothing is under way, tries pulls again instead of the index. True if it changed to them. */
bool reader_retry_pulls(struct reader *reader);

/* With READ_DATA, *messages holds valid stored messages of this queue with consecutive offsets, and
 * `next` is behind them. They are valid until the next call. After the last three results, nothing
 * is under way. */
enum reading reader_take(struct reader *reader, struct slice *messages);

/* Frees those messages now. */
void reader_release(struct reader *reader);

/* Takes the first of such messages off; false at the end. */
bool messages_next(struct slice *messages, struct message *message);

#endif
