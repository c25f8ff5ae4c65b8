/* All that the trunk asks of the add-ons' replicated state (broker/features/README.md). The add-ons
 * define these functions. Each comment says what a broker group gets that does not use the add-on,
 * so a reader of the trunk need not look further. Loop thread only. */
#ifndef BROKER_MACHINE_HOOKS_H
#define BROKER_MACHINE_HOOKS_H

#include "broker/machine/machine.h"
#include "common/remoting/mirror/mirror_protocol.h"

struct message;

/* Empty state for a new machine, which the add-on's row in the table of state kinds closes. */
struct lite_state *lite_open(void);
struct pack_table *pack_table_open(void);
struct machine_backup *backup_open(void);
struct mirror *mirror_open(void);

/* --- Mirror ------------------------------------------------------------------------------- */

/* How far a broker group has given way to another group's mirror of it. */
enum mirror_fence {
    FENCE_NONE = 0,
    FENCE_FENCED = 1,   /* It takes no writes. */
    FENCE_REPLACED = 2, /* It takes no writes, and has left the routes. */
};

/* Where a broker group stands in a migration or between two sites. All members are zero for a group
 * that was never a mirror or the source of one. */
struct mirror_standing {
    enum mirror_phase phase;
    enum mirror_fence fence;
    bool has_mirrored;
    bool standby;         /* It follows its source's log, or has taken that log over. */
    bool hidden;          /* It stays out of all routes. */
    bool switched;        /* It has taken its source's place, and the mirror is not finished yet. */
    uint64_t switched_ms; /* The log's time when it took the source's place. */
    uint64_t import_end;  /* Messages below this position have the source's store times. */
    uint64_t carried_half_end; /* Half messages below this half offset came from the source. */
    uint64_t version_floor;    /* Added to its term when it registers, to outrank the source. */
    /* Both are borrowed until the next apply. */
    struct slice source;   /* For mirror_origin_decode(). It holds a secret. */
    struct slice displace; /* The source's client addresses, separated by semicolons. */
};

struct mirror_standing mirror_standing(const struct machine *machine);

/* True for a standby before its switch, whose members hold the source's log beside their own. */
static inline bool standing_follows_log(struct mirror_standing standing)
{
    return standing.standby && mirror_phase_is_passive(standing.phase);
}

/* STATUS_OK if apply accepts clients' writes. Otherwise STATUS_MIRRORING or STATUS_FENCED. */
enum status machine_gate(const struct machine *machine);
/* The same for one type of operation, since some pass a closed gate. */
enum status mirror_gate(const struct machine *machine, enum operation_type type);

/* --- Backup ------------------------------------------------------------------------------- */

/* How much of the log the archive holds. All members are zero without a backup. */
struct backup_progress {
    uint64_t lineage;    /* Names the group's folder in the archive. */
    bool exclusive;      /* The leader has checked that no clone of the group writes there. */
    uint64_t position;   /* The log is archived up to here. */
    bool behind;         /* A change waits for its upload. */
    uint64_t behind_ms;  /* The log's time since which it has waited. */
    uint64_t refill_end; /* Messages below this position may be restored ones, with old times. */
};

struct backup_progress machine_backup_progress(const struct machine *machine);
/* Called before each operation is applied, so that the uploader knows when there is work. */
void backup_note_operation(struct machine *machine, enum operation_type type);

/* --- Tiering ------------------------------------------------------------------------------ */

/* False for every id in a group that has never packed messages. */
bool machine_has_pack(const struct machine *machine, uint64_t id);
/* Stores history_state.lmq_horizon after a change. It shares a row with the numbers of packs. */
void history_head_write(struct machine *machine);

/* --- Lite topics and LMQs ----------------------------------------------------------------- */

/* Both are false in a group without lite topics and LMQs. A cursor is a consumer group's offset in
 * one of them. */
bool lite_has_cursors(const struct machine *machine);
bool lite_has_lmqs(const struct machine *machine);

/* A delayed message at `position` may name LMQs, which it enters when it fires into `offset`. These
 * do nothing for any other message. */
void lmq_delayed_add(struct machine *machine, const struct topic *topic,
                     const struct message *message, uint64_t position);
void lmq_delayed_foresee(const struct machine *machine, uint64_t topic_id, uint64_t position);
void lmq_delayed_fire(struct machine *machine, const struct queue *queue, int64_t offset,
                      uint64_t position);
void lmq_delayed_remove(struct machine *machine, uint64_t topic_id, uint64_t position);

#endif
