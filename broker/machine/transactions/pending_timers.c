/* Finds the pending delayed transactions that a TIMER_DEL_UNIQKEY cancellation may refer to
 * (recalls.h). */
#include "broker/machine/machine_internal.h"
#include "broker/machine/queues/recalls.h"

enum { PENDING_SEEN_MAX = 32768 };

enum status machine_timer_pending(const struct machine *machine, const struct topic *topic,
                                  struct slice key, uint64_t due_ms)
{
    uint64_t hash = message_key_hash(topic_hash_of(topic), key);
    const struct transaction *half = NULL;
    for (unsigned i = 0; i < PENDING_SEEN_MAX; i++) {
        half = machine_transaction_next(machine, TRANSACTION_PENDING, half);
        if (half == NULL || machine->meta.counters.delayed_halves == 0) {
            return STATUS_NOT_FOUND;
        }
        if (half->topic == topic && half->delay.ms > 0 && half->key_count > 0 &&
            half->keys[0] == hash &&
            (!half->delay.absolute || timers_share_slot(half->delay.ms, due_ms))) {
            return STATUS_OK;
        }
    }
    return STATUS_OVERLOADED;
}
