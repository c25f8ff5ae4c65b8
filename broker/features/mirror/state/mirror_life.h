/* What the machine's frame does with its mirror (mirror.h). Private to broker/machine. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_LIFE_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_LIFE_H

#include "broker/features/mirror/state/mirror.h"

/* machine_gate() for an operation of this type. */
enum status mirror_gate(const struct machine *machine, enum operation_type type);

void mirror_delete_topic(struct machine *machine, struct topic *deleted);

/* These cover the resident rows. */
enum status mirror_load(struct machine *machine, struct slice key, struct slice value);
void mirror_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t mirror_hash(const struct machine *machine);
void mirror_close(struct machine *machine);

#endif
