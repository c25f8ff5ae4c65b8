/* What the other parts of the state machine call to maintain delayed messages. Private to
 * broker/machine. */
#ifndef BROKER_MACHINE_DELAYS_DELAY_TABLE_H
#define BROKER_MACHINE_DELAYS_DELAY_TABLE_H

#include "broker/machine/delays/delays.h"

struct hidden_message;

/* A delayed message that is kept in memory, as all are below feature level 3. */
struct delayed {
    struct heap_node due; /* In machine.schedule, ordered by due time and then position. */
    uint64_t position;    /* The log position of the stored message. */
    struct topic *topic;
    int32_t queue_id;
    uint32_t size;
    uint32_t crc;
    uint64_t stored_ms;
    bool recallable;
    struct map_node node; /* In machine.delayed, keyed by position. */
    struct list hold; /* In the list of messages that keep their log segment from being deleted. */
    struct list dirty;
    bool stored; /* The store has a row for this message. */
    uint8_t key_count;
    int32_t tags_hash;
    uint64_t *keys; /* The key hashes to add to the key index when the message fires. */
    uint64_t keys_inline[2];
};

/* --- machine_delayed.c: operations -------------------------------------------------------- */

/* Removes the delayed message at `position` if it is still waiting, even if it is not
 * recallable. */
void delayed_withdraw(struct machine *machine, uint64_t position);
void delayed_foresee_withdrawal(const struct machine *machine, uint64_t position);
/* Returns when a delay that begins now ends. A result at or before the machine's clock means that
 * there is nothing to wait for. */
uint64_t delay_end_ms(const struct machine *machine, const struct delay *delay);
bool delayed_has_room(const struct machine *machine);
/* Schedules a stored message to become visible in a queue at `due_ms`. */
void delayed_add(struct machine *machine, struct topic *topic, int32_t queue_id,
                 const struct hidden_message *message, uint64_t due_ms);
/* Drops the waiting delayed messages of a topic that is being deleted. Paged messages of committed
 * transactions keep waiting. */
void delayed_topic_deleted(struct machine *machine, struct topic *topic);

/* --- delay_resident.c --------------------------------------------------------------------- */

/* Turns some of the delayed messages in memory into paged rows. Call at the end of each entry. */
void delayed_page_some(struct machine *machine);
/* Moves a delayed message to queue 0 of another topic, and makes it due now. */
void delayed_redirect(struct machine *machine, struct delayed *delayed, struct topic *topic);
enum status delayed_load(struct machine *machine, struct slice key, struct slice value);
void delayed_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t delayed_hash(const struct machine *machine);
void delayed_close(struct machine *machine);

/* --- delay_topics.c ----------------------------------------------------------------------- */

struct delay_topics *delay_topics_open(void);
/* True if the topic has paged delayed messages that are committed transactions. */
bool delay_topic_has_commits(const struct machine *machine, const struct topic *topic);
enum status delay_topic_load(struct machine *machine, uint64_t id, struct slice value);
void delay_topics_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t delay_topics_hash(const struct machine *machine);
void delay_topics_close(struct delay_topics *topics);

#endif
