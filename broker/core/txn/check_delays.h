/* Postpones a transaction's first check-back while its sender is connected and has reported no
 * outcome.
 *
 * The local transaction is then probably still running, and a careless checker in the application
 * would guess. Apache RocketMQ scans once per check interval, so it asks up to one interval after
 * the timeout; raftmq waits just as long. There is no delay if transactionTimeOut or the message's
 * check immunity is set explicitly.
 *
 * The delays exist only in the leader's memory, and the schedule in the log does not change. Loop
 * thread only. */
#ifndef BROKER_CORE_TXN_CHECK_DELAYS_H
#define BROKER_CORE_TXN_CHECK_DELAYS_H

#include "broker/machine/machine.h"
#include "common/remoting/message.h"

struct broker;

/* The most check-backs that are postponed at a time. Further transactions are checked as soon as
 * they are due. */
enum { CHECK_DELAYS_MAX = 4096 };

/* A zeroed struct is empty and valid. */
struct check_delays {
    struct map delayed; /* The postponed check-backs, by the position of the half message. */
    /* A table that marks the half offsets whose sender has reported the outcome "unknown"; NULL
     * until the first one. */
    uint16_t *unknown;
};

/* Ends every delay, and frees the memory. */
void check_delays_reset(struct check_delays *delays);
/* Ends the delays that have expired, or whose sender has reported an outcome or disconnected. */
void check_delays_tick(struct broker *broker);

/* Reads the time before the first check-back that a half message requests in its check immunity
 * property. Returns false if the message requests none. */
bool half_immunity_ms(struct slice properties, uint64_t *immunity_ms);

/* Records that the sender reported the outcome "unknown". It then expects a check-back, so that is
 * not postponed. */
void check_delays_note_unknown(struct check_delays *delays, const struct transaction *transaction);

/* Decides whether to postpone the check-back of a pending transaction that is due. Returns true if
 * it is postponed from now on. */
bool check_delay_begin(struct broker *broker, const struct transaction *transaction,
                       const struct message *half);
bool check_is_delayed(const struct check_delays *delays, const struct transaction *transaction);

#endif
