/* The results of numbered operations (common/remoting/sends/serial.h), until their sender has
 * settled them. Feature level 4. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_SENDERS_H
#define BROKER_MACHINE_QUEUES_SENDERS_H

#include "broker/machine/machine.h"
#include "common/base/heap.h"

enum {
    SENDERS_MAX = 16384,
    SENDER_RESULTS_MAX = 16384,
    SENDERS_RESULTS_MAX = 16 * SENDER_RESULTS_MAX, /* Of all, 40 bytes each. */
    /* A frozen node may pass an old attempt on when it thaws. */
    SENDER_IDLE_MAX_MS = 24 * 3600 * 1000,
    /* For the time that a repeat spends between its sender and the log. */
    SERIAL_TRANSIT_MS = 3000,
};

struct senders {
    struct map by_id;
    struct heap by_expiry;
    struct list dirty;
    size_t result_count;
    uint64_t blind_ms; /* Up to this time of the log, an attempt may have left no result here. */
};

/* True if the operation must not be applied; *result is then its earlier one, or a rejection. */
bool senders_answer(struct machine *machine, const struct serial *serial, enum operation_type type,
                    struct operation_result *result);
void senders_record(struct machine *machine, const struct serial *serial, enum operation_type type,
                    const struct operation_result *result);
/* Until now, messages came without their serials. */
void senders_begin(struct machine *machine);

/* The answers to state_kind.h. */
void senders_forget(struct machine *machine);
WARN_UNUSED enum status sender_load(struct machine *machine, struct slice key, struct slice value);
void senders_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t senders_hash(const struct machine *machine);
void senders_close(struct machine *machine);

#endif
