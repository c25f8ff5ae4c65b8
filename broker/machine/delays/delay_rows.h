/* Where a waiting message is kept. Private to broker/machine.
 *
 * A paged message has a row in its topic's schedule with all that firing needs, so a burst is read
 * in order. A second row leads there from its place: its body's position in the log, or, once it is
 * parked, its first position. Only counts are resident, per topic and per segment. */
#ifndef BROKER_MACHINE_DELAYS_DELAY_ROWS_H
#define BROKER_MACHINE_DELAYS_DELAY_ROWS_H

#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"

/* A copy of one waiting message. */
struct waiting {
    struct delayed_row row;
    bool parked;
    struct delayed *resident; /* NULL: it is paged. */
};

/* The paged messages of a topic. It outlives the topic until its last row is gone. */
struct delay_topic {
    struct map_node node;
    uint64_t id;
    uint64_t count;
    uint64_t commits; /* Those that are not recallable. */
    uint32_t queue_count;
    uint32_t *queues; /* Counts; none once the topic is deleted. */
    struct list dirty;
    /* The rest only advises the scheduler, and differs between replicas. */
    uint64_t earliest_ms;       /* No row is due before, */
    uint64_t earliest_position; /* or at that time with a lower position. */
    uint32_t taken;             /* By the last look. The store may still have those rows. */
    struct heap_node look;      /* When to look at its rows. */
};

struct delay_topics {
    struct map by_id;
    struct heap looks;
    struct list dirty;
    uint64_t parked_total;
};

/* --- delay_rows.c ------------------------------------------------------------------------- */

struct key key_schedule(uint64_t topic_id, uint64_t due_ms, uint64_t position);
/* Of the messages whose body is in the log. */
struct key key_place_in_log(uint64_t body_position);
/* Of the others, by their first position. */
struct key key_place_parked(uint64_t position);
struct key key_parked_message(uint64_t position);

/* These three: errors as paged_get(). */
WARN_UNUSED enum status waiting_find(const struct machine *machine, uint64_t position,
                                     struct waiting *out);
WARN_UNUSED enum status waiting_get(const struct machine *machine, const struct key *scheduled,
                                    struct waiting *out);
/* By the value of a place's row. */
WARN_UNUSED enum status waiting_at_place(const struct machine *machine, struct slice place,
                                         struct waiting *out);
/* Reads what waiting_find() would if the message were gone. */
void waiting_foresee_gone(const struct machine *machine, uint64_t position);
/* The next row of a walk through a schedule. Errors as paged_walk_next(). */
WARN_UNUSED enum status waiting_next(struct paged_walk *walk, struct waiting *out);

/* Pages a message whose body is in the log. */
void waiting_add(struct machine *machine, const struct delayed_row *row);
/* Moves a paged message's body from the log into the store. */
void waiting_park(struct machine *machine, const struct waiting *waiting, struct slice message);
/* A paged one. */
void waiting_delete(struct machine *machine, const struct waiting *waiting);

/* --- delay_resident.c --------------------------------------------------------------------- */

void resident_add(struct machine *machine, struct topic *topic, const struct delayed_row *row);
void resident_remove(struct machine *machine, struct delayed *delayed);
bool resident_find(const struct machine *machine, uint64_t position, struct waiting *out);
void resident_page(struct machine *machine, struct delayed *delayed);
void resident_topic_deleted(struct machine *machine, const struct topic *topic);

/* --- delay_topics.c ----------------------------------------------------------------------- */

/* Count a paged message, or cease to. */
void delay_topic_add(struct machine *machine, const struct delayed_row *row);
void delay_topic_remove(struct machine *machine, const struct delayed_row *row);
void delay_topic_deleted(struct machine *machine, const struct topic *topic);
void delay_topics_count_parked(struct machine *machine);

#endif
