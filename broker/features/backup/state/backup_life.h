/* What machine.c calls for backups. */
#ifndef BROKER_FEATURES_BACKUP_STATE_BACKUP_LIFE_H
#define BROKER_FEATURES_BACKUP_STATE_BACKUP_LIFE_H

#include "broker/machine/machine.h"

/* For each operation, before it is applied. */
void backup_note_operation(struct machine *machine, enum operation_type type);

enum status backup_load(struct machine *machine, struct slice key, struct slice value);
void backup_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t backup_hash(const struct machine *machine);

#endif
