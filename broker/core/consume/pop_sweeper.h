/* Removes unacknowledged deliveries that are paged out to the store, once retention has deleted
 * their messages. There may be too many for the CUT itself, so the leader lists them in ACK
 * operations, one ACK at a time. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_SWEEPER_H
#define BROKER_CORE_CONSUME_POP_SWEEPER_H

struct broker;

/* Whether a sweep is under way. The zero value is idle. */
enum pop_sweep { POP_SWEEP_IDLE, POP_SWEEP_UNDER_WAY };

void pop_sweeper_tick(struct broker *broker);

#endif
