/* Messages between their gRPC and stored forms. Results live in the arena. Pure. */
#ifndef BROKER_GRPC_FORMAT_TRANSLATE_H
#define BROKER_GRPC_FORMAT_TRANSLATE_H

#include "broker/grpc/format/proto.h"
#include "common/remoting/message.h"

/* Bytes: the largest body that a consumer gets decompressed. */
enum { UNPACKED_SIZE_MAX = 32 * 1024 * 1024 };

/* NULL if the body of a valid message can be stored, and then *body and *sys_flag are its stored
 * form. Borrows from the message. A compressed body's content must fit into *unpacked_left bytes,
 * which it reduces. */
Pb__Status *translate_body(struct arena *arena, const Pb__Message *message, size_t *unpacked_left,
                           struct slice *body, int32_t *sys_flag);

/* NULL if the message can be stored, and then *properties is its property string. */
Pb__Status *translate_to_stored(struct arena *arena, const Pb__Message *message,
                                struct slice *properties);

/* The type that a message's fields give it. */
Pb__MessageType translate_type(const Pb__SystemProperties *system);

/* With the body decompressed, which reduces *unpack_left. NULL if that is less than both the
 * content and UNPACKED_SIZE_MAX. Borrows from `stored`. */
Pb__Message *translate_from_stored(struct arena *arena, const struct message *stored,
                                   size_t *unpack_left);

#endif
