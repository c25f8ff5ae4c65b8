/* Moves a popped message that has run out of retries to the dead-letter topic: reads the message,
 * and proposes the move. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_DEAD_LETTER_H
#define BROKER_CORE_CONSUME_POP_DEAD_LETTER_H

#include "broker/core/consume/pop_look.h"

/* Carries out a POP_DEAD_LETTER choice. The waiter is copied and called once, maybe before this
 * returns. `pop` and `choice` are borrowed until then. */
void pop_dead_letter(struct broker *broker, const struct pop *pop, const struct pop_choice *choice,
                     const struct waiter *waiter);

#endif
