/* A feed counts the LMQ entries that come from one topic. An LMQ may mix several topics, so each
 * entry names its feed by the topic's id, and lasts as long as that topic retains the message.
 * Entries from before feature level 4 have feed 0, and share one position below which they are
 * deleted. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_STATE_LMQ_FEEDS_H
#define BROKER_FEATURES_LITE_STATE_LMQ_FEEDS_H

#include "broker/features/lite/state/lite_state.h"

/* The LMQ entries that come from one topic. A feed exists while it has entries, even after its
 * topic is deleted, or while `delays` is set. */
struct lmq_feed {
    struct map_node node;
    uint64_t topic_id;
    uint64_t entries;
    uint64_t last_position;
    bool delays;       /* The topic has had a delayed message for an LMQ. */
    struct list dirty; /* private */
};

const struct map *lmq_feeds(const struct machine *machine);

/* Returns the log position below which entries count as deleted: those of a parent topic's lite
 * topics, or the LMQ entries whose source topic has the id `feed`. */
uint64_t lite_horizon(const struct machine *machine, struct slice topic, uint64_t feed);

static inline bool lite_entry_is_deleted(const struct machine *machine, struct lite_place place,
                                         const struct lite_entry *entry)
{
    return entry->entry.position < lite_horizon(machine, place.topic, entry->feed);
}

/* Begins a walk, like lite_aged_begin(), over the LMQs whose first entry is a deleted message of
 * the topic with the id `feed`. */
void lmq_aged_begin(struct paged_walk *walk, const struct machine *machine, uint64_t feed,
                    uint32_t ahead);

/* Hands over the names of the LMQs that delayed messages have entered since the last call, so that
 * waiting pulls can be woken. The caller closes `names`. Returns false if some names did not
 * fit. */
bool lmq_fired_take(struct machine *machine, struct buf *names);

#endif
