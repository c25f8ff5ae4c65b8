/* Messages out of packs: by their offset, or by a key or position. They come as a pull returns
 * them. Callbacks may be called before the call that starts the work returns. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_READERS_HISTORY_READER_H
#define BROKER_FEATURES_TIERING_REQUESTS_READERS_HISTORY_READER_H

#include "broker/features/tiering/requests/readers/pack_cache.h"

struct message_ref;

/* Embedded by its owner, who sets the fields up to `done` and keeps it until then. */
struct block_read {
    uint64_t topic_id;
    int32_t queue_id;
    int64_t offset;
    size_t held;          /* As in struct pack_wait. */
    uint64_t deadline_ms; /* The same. */
    /* `run` has the offset, and `block` is borrowed until the next fetch or until it returns.
     * Errors: STATUS_NOT_FOUND  history does not have that message; others as pack_fetch(). */
    void (*done)(struct broker *broker, struct block_read *read, enum status status,
                 struct slice block);
    struct pack_run run;
    struct broker *broker; /* private */
    struct pack_wait wait; /* private */
};

void block_read_start(struct broker *broker, struct block_read *read);

/* Copies a message of a pack, and gives it this replica as its store host. */
void packed_message_copy(const struct broker *broker, struct slice message, uint8_t *to);

/* Embedded by its owner, who sets the fields up to `done` and keeps it until then. */
struct history_search {
    uint64_t topic_id; /* Messages of this topic that may have `key`, newest first; */
    struct slice key;
    uint64_t begin_ms; /* stored within these times, both inclusive, */
    uint64_t end_ms;
    uint64_t below;    /* and at a lower position. */
    uint64_t position; /* With topic_id 0: the message that has, or first had, this position. */
    uint64_t floor;    /* Lower positions are left out. visit() may set it. */
    size_t held;
    /* The message is borrowed until it returns. False ends the search. */
    bool (*visit)(struct broker *broker, struct history_search *search, struct slice message);
    /* With an error, some messages may not have been visited.
     * Errors: STATUS_SEARCH_INCOMPLETE; those of pack_fetch(), except STATUS_NOT_FOUND. */
    void (*done)(struct broker *broker, struct history_search *search, enum status status);
};

void history_search_start(struct broker *broker, struct history_search *search);

#endif
