/* The kinds of replicated state, and the events of their life.
 *
 * A kind's row says what each event does to each kind, or why it does nothing; the build fails
 * without an answer. Whoever deletes something raises the event here, and knows no other kind.
 * Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_STATE_KIND_H
#define BROKER_MACHINE_STATE_KIND_H

#include "broker/machine/machine.h"
#include "broker/machine/state/keys.h"

struct mirror_record;
struct remains_scan;

/* Events reach the kinds in this order, so a kind precedes those that it refers to. */
// clang-format off
#define STATE_KINDS(X)                                                                             \
    X(TRANSACTIONS) X(CLAIMS) X(CONTRADICTIONS) X(DELAYS) X(WINDOWS) X(OFFSETS) X(LOCKS) X(POPS)   \
    X(MODES) X(CURSORS) X(LITE) X(LMQS) X(MIRROR) X(BACKUP) X(USERS) X(GROUPS) X(ITEMS) X(QUEUES)  \
    X(KEYS) X(PACKS) X(SENDERS) X(LOG)
// clang-format on

#define STATE_KIND_ID(name) STATE_##name,
enum state_kind_id { STATE_KINDS(STATE_KIND_ID) STATE_KIND_COUNT };
#undef STATE_KIND_ID

/* What an event does to the part of a kind that belongs to its topic, queue or consumer group. It
 * never touches another's. tests/unit/broker/machine/test_state_kinds.c holds each kind to this. */
enum effect { EFFECT_KEEPS, EFFECT_DROPS };

/* `run` may be NULL, and `why` then says why it is not needed. */
#define STATE_ANSWER(type, ...)                                                                    \
    struct {                                                                                       \
        type (*run)(__VA_ARGS__);                                                                  \
        enum effect effect;                                                                        \
        const char *why;                                                                           \
    }

struct state_kind {
    /* Writes the rows that have changed. */
    STATE_ANSWER(void, struct machine *, struct kv_batch *) checkpoint;
    /* Of what is resident: a sum, so that no table's order matters. */
    STATE_ANSWER(uint64_t, const struct machine *) hash;
    STATE_ANSWER(void, struct machine *) close;
    /* A bounded step of expiry by the log's clock. */
    STATE_ANSWER(void, struct machine *) entry_ended;
    /* The topic is freed afterwards, and its name may return. */
    STATE_ANSWER(void, struct machine *, struct topic *) topic_deleted;
    /* It was created, or has gained read queues. One that loses some keeps them until nothing
     * remains there, so no kind has to answer that. */
    STATE_ANSWER(void, struct machine *, struct topic *) topic_grown;
    /* The messages below an offset are gone: purged, expired, trimmed or stepped over. */
    STATE_ANSWER(void, struct machine *, const struct queue *, int64_t) front_deleted;
    /* A CUT is done. The log began at that position before. */
    STATE_ANSWER(void, struct machine *, uint64_t) log_trimmed;
    /* A consumer group begins anew in a queue of a topic. */
    STATE_ANSWER(void, struct machine *, struct slice, struct slice, int32_t) offset_reset;
    /* A consumer group is deleted with its offsets, which it may have without existing. */
    STATE_ANSWER(void, struct machine *, struct slice) progress_deleted;
    /* An existing one is deleted, by this GROUP_DELETE. */
    STATE_ANSWER(void, struct machine *, const struct operation *) group_deleted;
    /* A mirror begins to serve, perhaps without the source's latest messages. */
    STATE_ANSWER(void, struct machine *) promoted;
    /* Takes a record of a CARRY from a mirror's source. A restore needs no answer, because it loads
     * a checkpoint and replays the log. */
    STATE_ANSWER(enum status, struct machine *, const struct operation *,
                 const struct mirror_record *)
    carry;
    /* Counts what would be lost with a topic, or with the broker group if that is NULL. */
    STATE_ANSWER(void, const struct machine *, struct remains_scan *, const struct topic *) remains;
};

#define STATE_KIND_ROW(name) extern const struct state_kind state_kind_##name;
STATE_KINDS(STATE_KIND_ROW)
#undef STATE_KIND_ROW

extern const struct state_kind *const state_kinds[STATE_KIND_COUNT];

/* STATE_RAISE(event, machine, arguments...) for an event that returns nothing. */
#define STATE_RAISE(event, ...)                                                                    \
    do {                                                                                           \
        for (size_t kind_ = 0; kind_ < STATE_KIND_COUNT; kind_++) {                                \
            if (state_kinds[kind_]->event.run != NULL) {                                           \
                state_kinds[kind_]->event.run(__VA_ARGS__);                                        \
            }                                                                                      \
        }                                                                                          \
    } while (0)

enum state_kind_id state_kind_of(enum key_family family);

/* Loads the resident rows of all kinds. Errors: STATUS_CORRUPT, STATUS_IO; *what names the row. */
WARN_UNUSED enum status state_kinds_load(struct machine *machine, const char **what);

/* The add-ons' entries in the table of state_families.c. Each loads one row of the store. */
typedef enum status load_cb(struct machine *machine, struct slice key, struct slice value);
load_cb history_state_load, lite_load, lmq_feed_load, mirror_load, backup_load;

/* The answers to `carry`, which the mirror defines. */
typedef enum status carry_cb(struct machine *machine, const struct operation *carry,
                             const struct mirror_record *record);
carry_cb carry_message, carry_offset, carry_pop, carry_lite_offset;

/* The answers to `remains`, in metadata/machine_remains.c. */
typedef void remains_cb(const struct machine *machine, struct remains_scan *scan,
                        const struct topic *topic);
remains_cb transactions_remain, contradictions_remain, delays_remain;

#endif
