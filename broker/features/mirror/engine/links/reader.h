/* Reads one queue in order, with several pulls in flight. If the broker rejects pulls of the queue
 * (a write-only topic, or Apache 4.9's topic of transaction outcomes), it is read through its
 * index, one message at a time. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_READER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_READER_H

#include "broker/features/mirror/engine/links/call.h"
#include "common/remoting/message.h"

/* Limits how many pulls several readers have in flight or buffered together, and counts their
 * bytes. */
struct flow {
    size_t slots;
    size_t slots_max;
    bool paused;    /* Set by the caller to stop new pulls. */
    uint64_t bytes; /* The total bytes that the readers have delivered. */
};

static inline bool flow_has_room(const struct flow *flow)
{
    return !flow->paused && flow->slots < flow->slots_max;
}

enum reading {
    READ_WAITING,
    READ_DATA,
    READ_MOVED,  /* The queue's first offset, reader.first, has moved beyond reader.next. */
    READ_BEYOND, /* The queue ends below reader.next. */
    READ_FAILED, /* A request failed; reader.failed holds it. */
};

enum index_question { INDEX_ENTRIES, INDEX_FIRST, INDEX_END, INDEX_PROBE };

struct reader {
    struct peer *peer;
    struct flow *flow;
    struct waker *waker; /* May be NULL. */
    struct slice topic;
    int32_t queue_id;
    int64_t next;  /* The next offset to deliver. */
    int64_t first; /* `first` and `end` are the queue's bounds, as the broker last reported them. */
    int64_t end;
    /* Messages below this offset have expired, although the broker may report a lower first
     * offset. */
    int64_t gone;
    int64_t position; /* The commit log position of the last valid message received. */
    struct call failed;
    bool at_end; /* The last READ_FAILED means only that the queue ends at `next`. */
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
    enum index_question question; /* Which kind of request `index` holds. */
    int64_t probe_low; /* The queue's index begins between probe_low and probe_high, inclusive. */
    int64_t probe_high;
    struct call delivered;
};

/* Borrows all arguments for the reader's lifetime. The reader must not move in memory
 * afterwards. */
void reader_init(struct reader *reader, struct peer *peer, struct flow *flow, struct slice topic,
                 int32_t queue_id);
/* Moves the reader to `offset`. It drops all requests in flight and frees all memory. */
void reader_seek(struct reader *reader, int64_t offset);

/* Sends pulls for the messages below `limit`, as far as the flow allows. Returns false if the
 * flow's limit stopped it. */
bool reader_ask(struct reader *reader, int64_t limit);
/* Starts a long poll for the next message, unless a request is in flight. Returns false if the
 * queue is read through its index, which has no long polls; the caller must then raise reader->end
 * itself. */
bool reader_watch(struct reader *reader);

/* Switches from reading through the index back to pulls, unless a request is in flight. Returns
 * true if it switched. */
bool reader_retry_pulls(struct reader *reader);

/* Takes the next result. With READ_DATA, *messages holds valid stored messages of this queue with
 * consecutive offsets, which stay valid until the next call, and reader->next has moved past them.
 * After READ_MOVED, READ_BEYOND or READ_FAILED, no request is in flight. */
enum reading reader_take(struct reader *reader, struct slice *messages);

/* Frees the messages that reader_take() last returned. */
void reader_release(struct reader *reader);

/* Takes the first message off a slice from reader_take(). Returns false at the end. */
bool messages_next(struct slice *messages, struct message *message);

#endif
