/* What the machine's frame does with its lite queues (lite.h). Private to broker/machine. */
#ifndef BROKER_MACHINE_LITE_LIFE_H
#define BROKER_MACHINE_LITE_LIFE_H

#include "broker/machine/machine.h"

struct lite_state *lite_open(void);
void lite_close(struct machine *machine);

/* Appends a mirrored message to a queue, which begins at offset `first` if it is new. */
void lite_import(struct machine *machine, struct slice topic, struct slice name,
                 const struct index_entry *entry, int64_t parent_offset, int64_t first);
void lite_delete_topic(struct machine *machine, struct topic *deleted);
void lite_delete_group(struct machine *machine, const struct operation *deletion);

/* These cover the resident rows. */
enum status lite_load(struct machine *machine, struct slice key, struct slice value);
void lite_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lite_hash(const struct machine *machine);

#endif
