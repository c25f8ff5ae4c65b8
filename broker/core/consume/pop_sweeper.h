/* Clears away the paged deliveries whose messages retention has deleted. They may be too many for
 * the CUT itself, so the leader names them in ACKs, one at a time. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_SWEEPER_H
#define BROKER_CORE_CONSUME_POP_SWEEPER_H

struct broker;

/* Idle when zeroed. */
enum pop_sweep { POP_SWEEP_IDLE, POP_SWEEP_UNDER_WAY };

void pop_sweeper_tick(struct broker *broker);

#endif
