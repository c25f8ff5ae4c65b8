/* What the files of broker/machine/mirror share. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_INTERNAL_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_INTERNAL_H

#include "broker/features/mirror/state/mirror_life.h"
#include "broker/machine/machine_internal.h"

/* The second byte of a resident row's key. */
enum mirror_row { ROW_STATE, ROW_SOURCE, ROW_NOTES, ROW_DISPLACE, MIRROR_ROWS };

/* The same in the family KEY_CARRIED. */
enum { CARRIED_BY_KEY, CARRIED_BY_TIME, CARRIED_LITE_ORDER };

/* In apply, a read of a paged row has only these two results. */
static inline bool mirror_found(struct machine *machine, enum status status)
{
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        machine_give_up(machine, status);
    }
    return status == STATUS_OK;
}

/* --- mirror_rows.c ------------------------------------------------------------------------ */

/* The next checkpoint writes the state's row. */
void mirror_touch(struct machine *machine);
/* Any row but the state's. Copies. */
void mirror_set_text(struct machine *machine, enum mirror_row row, struct slice text);
/* STATUS_NOT_FOUND if the queue has not begun. */
WARN_UNUSED enum status mirrored_queue_read(const struct machine *machine, struct slice topic,
                                            int32_t queue_id, struct mirrored_queue *out);
void mirrored_queue_write(struct machine *machine, const struct mirrored_queue *queue);
void carried_write(struct machine *machine, uint64_t key, const struct carried *carried);
void carried_delete(struct machine *machine, uint64_t key, const struct carried *carried);
/* Those of all queues and carried messages. */
void mirror_rows_delete(struct machine *machine);

/* --- mirror_lite.c ------------------------------------------------------------------------ */

/* Appends an imported message to the lite queues that it names. */
void lite_dispatch(struct machine *machine, const struct message *message,
                   const struct index_entry *entry);
void lite_dispatch_foresee(const struct machine *machine, const struct message *message);

/* --- mirror_import.c, mirror_carry.c ------------------------------------------------------ */

void apply_import(struct machine *machine, const struct operation *operation,
                  struct operation_result *result);
void apply_carry(struct machine *machine, const struct operation *operation,
                 struct operation_result *result);

#endif
