/* How a checkpoint stores the state of the backup. Loop thread only. */
#ifndef BROKER_FEATURES_BACKUP_STATE_BACKUP_LIFE_H
#define BROKER_FEATURES_BACKUP_STATE_BACKUP_LIFE_H

#include "broker/features/backup/state/backup_state.h"
#include "broker/machine/machine.h"

void backup_checkpoint(struct machine *machine, struct kv_batch *batch);
void backup_close(struct machine *machine);
uint64_t backup_hash(const struct machine *machine);

#endif
