/* Reads a delayed message by its original position after its body has left the log. While the
 * message waits, it is "parked" in the store; once it has fired, it has a new position in the log.
 * The store also keeps the messages of contradicted transactions. Loop thread only. */
#ifndef BROKER_CORE_READ_PARKED_READER_H
#define BROKER_CORE_READ_PARKED_READER_H

#include "broker/core/read/reader.h"

typedef void position_read_fn(struct broker *broker, uint64_t position, reader_cb *done,
                              void *context);

/* Reads a message with the function `logged`. If that finds nothing, it looks among the messages
 * that were moved from the log to the store. done() is called once, in the same way as by
 * `logged`. */
void read_position_or_parked(struct broker *broker, uint64_t position, position_read_fn *logged,
                             reader_cb *done, void *context);

#endif
