/* Long polls: requests that wait at a named place until something arrives or their time is over.
 *
 * Pulls, pops and the lite add-on each own one list. The list finds the requests of a place, orders
 * all of them by deadline, counts them against maxHeldPulls and their connection's share, and gives
 * them up when their channel closes. The owner decides what wakes a place and how to respond. Loop
 * thread only. */
#ifndef BROKER_CORE_CHANNEL_WAIT_LIST_H
#define BROKER_CORE_CHANNEL_WAIT_LIST_H

#include "broker/core/channel/request.h"
#include "common/base/heap.h"
#include "common/base/map.h"

/* A place exists while a request waits there: the list allocates it for the first one, and frees it
 * with the last. An owner that keeps more about a place makes this the first member of a struct. */
struct wait_place {
    struct map_node node; /* Its key names the place. */
    struct list entries; /* struct wait_entry.at_place, oldest first. The owner may reorder them. */
    struct list woken;   /* In wait_list.woken, until the owner takes it out. */
};

/* Embedded in a request, which its owner allocates and frees. Zero it before its first wait. */
struct wait_entry {
    struct wait_list *list;
    struct wait_place *place;
    struct list at_place;
    struct list at_channel;
    struct heap_node timer;
    struct holder *holder;
};

/* The request's channel is closing. The owner must call wait_list_remove(), and not respond. */
typedef void wait_abandon_cb(struct wait_entry *entry);

struct wait_list {
    struct broker *broker;
    enum share_kind share;
    size_t place_size;
    wait_abandon_cb *abandon;
    struct map places; /* struct wait_place */
    struct heap due;   /* struct wait_entry.timer */
    struct list woken; /* struct wait_place.woken, in the order of waking */
    uint64_t arrivals;
};

/* place_size is the size of the owner's struct for a place, whose other members begin as zero. */
void wait_list_init(struct wait_list *list, struct broker *broker, enum share_kind share,
                    size_t place_size, wait_abandon_cb *abandon);
/* Abandons the requests that still wait, and frees the list's memory. */
void wait_list_close(struct wait_list *list);

/* The monotonic time at which a request that asks to wait for wait_ms must be answered, or 0 if it
 * asks for no wait. The time is shorter than asked if it exceeds the maximum. */
uint64_t wait_deadline_ms(const struct broker *broker, const struct request *request,
                          int64_t wait_ms);

/* Whether one more request of the channel may wait. NULL stands for a channel that has closed. */
bool wait_list_has_room(const struct wait_list *list, struct channel *channel);
/* Puts a request behind the others at a place, until the monotonic until_ms. Copies the key. The
 * caller has checked that there is room, and that the broker is not stopping. */
void wait_list_add(struct wait_list *list, struct wait_entry *entry, struct channel *channel,
                   struct slice key, uint64_t until_ms);
/* Ends a wait. If it was the last one at its place, the place is freed. */
void wait_list_remove(struct wait_entry *entry);

/* NULL if no request waits there. */
struct wait_place *wait_list_find(const struct wait_list *list, struct slice key);
/* Appends the place to `woken`, unless it is there already. */
void wait_list_wake(struct wait_list *list, struct wait_place *place);
/* The request whose time ended first, or NULL if none has ended by the monotonic now_ms. Requests
 * with the same deadline come in order of arrival. It stays in the list. */
struct wait_entry *wait_list_first_due(const struct wait_list *list, uint64_t now_ms);

/* Abandons a channel's requests in all lists. */
void wait_lists_drop_channel(struct channel *channel);

static inline size_t wait_list_count(const struct wait_list *list)
{
    return list->due.count;
}

#endif
