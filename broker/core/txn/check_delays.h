/* Puts off the first check while a transaction's sender is connected and has said nothing.
 *
 * Its local transaction is then probably still running, and a careless checker would guess. Apache
 * RocketMQ scans once per check interval, so it asks up to one interval after the timeout; this
 * waits as long. It does not apply to a timeout or an immunity that somebody has set.
 *
 * Soft state of the leader: the schedule in the log does not change. Loop thread only. */
#ifndef BROKER_CORE_TXN_CHECK_DELAYS_H
#define BROKER_CORE_TXN_CHECK_DELAYS_H

#include "broker/machine/machine.h"
#include "common/remoting/message.h"

struct broker;

/* Further transactions are checked when they are due. */
enum { CHECK_DELAYS_MAX = 4096 };

/* Zero is empty. */
struct check_delays {
    struct map delayed; /* By the position of the half message. */
    uint16_t *unknown;  /* Marks of the half offsets whose sender has said "unknown"; or NULL. */
};

/* Ends every delay, and frees the memory. */
void check_delays_reset(struct check_delays *delays);
/* Ends the delays whose time is over, or whose sender has spoken or gone. */
void check_delays_tick(struct broker *broker);

/* The time until the first check that a half message with these properties asks for. False if it
 * asks for none. */
bool half_immunity_ms(struct slice properties, uint64_t *immunity_ms);

/* The transaction's sender has said "unknown", so it wants a check. */
void check_delays_note_unknown(struct check_delays *delays, const struct transaction *transaction);

/* Of a pending transaction that is due. True if its check is put off from now on. */
bool check_delay_begin(struct broker *broker, const struct transaction *transaction,
                       const struct message *half);
bool check_is_delayed(const struct check_delays *delays, const struct transaction *transaction);

#endif
