/* Delayed messages, as the other parts of the machine see them. Private to broker/machine. */
#ifndef BROKER_MACHINE_DELAYS_DELAY_TABLE_H
#define BROKER_MACHINE_DELAYS_DELAY_TABLE_H

#include "broker/machine/delays/delays.h"

struct hidden_message;

/* A delayed message of a feature level below 3, all of which are resident. */
struct delayed {
    struct heap_node due; /* In the schedule, by (due_ms, position). */
    uint64_t position;    /* Of its stored message. */
    struct topic *topic;
    int32_t queue_id;
    uint32_t size;
    uint32_t crc;
    uint64_t stored_ms;
    bool recallable;
    struct map_node node; /* By position. */
    struct list hold;     /* In its segment. */
    struct list dirty;
    bool stored; /* The store has a row for it. */
    uint8_t key_count;
    int32_t tags_hash;
    uint64_t *keys; /* What is added to the key index when it fires. */
    uint64_t keys_inline[2];
};

/* --- machine_delayed.c: operations -------------------------------------------------------- */

/* Removes a message, if it waits, whether it is recallable or not. */
void delayed_withdraw(struct machine *machine, uint64_t position);
void delayed_foresee_withdrawal(const struct machine *machine, uint64_t position);
/* When a delay that begins now ends; the clock's time or less if there is nothing to wait for. */
uint64_t delay_end_ms(const struct machine *machine, const struct delay *delay);
bool delayed_has_room(const struct machine *machine);
/* Into the schedule. */
void delayed_add(struct machine *machine, struct topic *topic, int32_t queue_id,
                 const struct hidden_message *message, uint64_t due_ms);
/* A topic goes: so do its messages, visible or not. */
void delayed_topic_deleted(struct machine *machine, struct topic *topic);

/* --- delay_resident.c --------------------------------------------------------------------- */

/* At the end of an entry: pages some of the resident messages. */
void delayed_page_some(struct machine *machine);
/* It is due now, in queue 0 of another topic. */
void delayed_redirect(struct machine *machine, struct delayed *delayed, struct topic *topic);
enum status delayed_load(struct machine *machine, struct slice key, struct slice value);
void delayed_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t delayed_hash(const struct machine *machine);
void delayed_close(struct machine *machine);

/* --- delay_topics.c ----------------------------------------------------------------------- */

struct delay_topics *delay_topics_open(void);
/* Do paged messages of committed transactions wait in it? */
bool delay_topic_has_commits(const struct machine *machine, const struct topic *topic);
enum status delay_topic_load(struct machine *machine, uint64_t id, struct slice value);
void delay_topics_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t delay_topics_hash(const struct machine *machine);
void delay_topics_close(struct delay_topics *topics);

#endif
