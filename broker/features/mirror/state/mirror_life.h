/* The functions that the state machine calls to checkpoint, hash and close the mirror's state
 * (mirror_state.h), and when a topic is deleted. Only mirror_kind.c refers to them. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_LIFE_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_LIFE_H

#include "broker/features/mirror/state/mirror_state.h"

void mirror_delete_topic(struct machine *machine, struct topic *deleted);

void mirror_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t mirror_hash(const struct machine *machine);
void mirror_close(struct machine *machine);

#endif
