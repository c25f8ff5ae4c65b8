/* Reads a delayed message by its first position after its body has left the log: from the store
 * while it waits, and from its new position once it has fired. The store has the messages of
 * contradicted transactions, too. Loop thread only. */
#ifndef BROKER_CORE_READ_PARKED_READER_H
#define BROKER_CORE_READ_PARKED_READER_H

#include "broker/core/read/reader.h"

typedef void position_read_fn(struct broker *broker, uint64_t position, reader_cb *done,
                              void *context);

/* Calls `logged`, and looks among the parked messages if that finds nothing. done() is called once,
 * as by `logged`. */
void read_position_or_parked(struct broker *broker, uint64_t position, position_read_fn *logged,
                             reader_cb *done, void *context);

#endif
