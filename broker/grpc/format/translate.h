/* Converts messages between their gRPC form and their stored form. Results are allocated in the
 * arena. Pure. */
#ifndef BROKER_GRPC_FORMAT_TRANSLATE_H
#define BROKER_GRPC_FORMAT_TRANSLATE_H

#include "broker/grpc/format/proto.h"
#include "common/remoting/message.h"

/* The largest body, in bytes, that the gateway decompresses for a consumer. */
enum { UNPACKED_SIZE_MAX = 32 * 1024 * 1024 };

/* Converts the body of a valid message. On success, returns NULL and sets *body and *sys_flag to
 * the stored form, which may borrow from the message. A compressed body's content must fit in
 * *unpacked_left bytes, and is subtracted from it. */
Pb__Status *translate_body(struct arena *arena, const Pb__Message *message, size_t *unpacked_left,
                           struct slice *body, int32_t *sys_flag);

/* Validates a message. On success, returns NULL and sets *properties to its stored property string;
 * otherwise returns the error. */
Pb__Status *translate_to_stored(struct arena *arena, const Pb__Message *message,
                                struct slice *properties);

/* Derives a message's type (such as FIFO or delayed) from the fields that are set. */
Pb__MessageType translate_type(const Pb__SystemProperties *system);

/* Converts a stored message for a consumer. Decompresses the body, and subtracts its size from
 * *unpack_left. Returns NULL if *unpack_left is less than both that size and UNPACKED_SIZE_MAX. The
 * result borrows from `stored`. */
Pb__Message *translate_from_stored(struct arena *arena, const struct message *stored,
                                   size_t *unpack_left);

#endif
