/* What each topic has in the LMQs. An LMQ may mix several topics, so each of its entries names its
 * feed, and lasts as long as that topic retains the message. Entries from before feature level 4
 * have feed 0, and share one horizon. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_STATE_LMQ_FEEDS_H
#define BROKER_FEATURES_LITE_STATE_LMQ_FEEDS_H

#include "broker/features/lite/state/lite_state.h"

/* It exists while it has entries, also after its topic is deleted, or while `delays` is set. */
struct lmq_feed {
    struct map_node node;
    uint64_t topic_id;
    uint64_t entries;
    uint64_t last_position;
    bool delays;       /* The topic has had a delayed message for an LMQ. */
    struct list dirty; /* private */
};

const struct map *lmq_feeds(const struct machine *machine);

/* Entries of a topic's lite topics, or of a feed of the LMQs, are deleted below this position. */
uint64_t lite_horizon(const struct machine *machine, struct slice topic, uint64_t feed);

static inline bool lite_entry_is_deleted(const struct machine *machine, struct lite_place place,
                                         const struct lite_entry *entry)
{
    return entry->entry.position < lite_horizon(machine, place.topic, entry->feed);
}

/* As lite_aged_begin(): the LMQs whose first entry is a deleted one of this feed. */
void lmq_aged_begin(struct paged_walk *walk, const struct machine *machine, uint64_t feed,
                    uint32_t ahead);

/* A hint: takes the list of the LMQs that delayed messages have entered since the last call, and
 * the caller closes it. False if some did not fit. */
bool lmq_fired_take(struct machine *machine, struct buf *names);

#endif
