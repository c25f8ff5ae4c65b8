/* Messages between their gRPC and stored forms. Results live in the arena. Pure. */
#ifndef BROKER_GRPC_FORMAT_TRANSLATE_H
#define BROKER_GRPC_FORMAT_TRANSLATE_H

#include "broker/grpc/format/proto.h"
#include "common/remoting/message.h"

/* NULL if the message can be stored, and then *properties is its property string. */
Pb__Status *translate_to_stored(struct arena *arena, const Pb__Message *message,
                                struct slice *properties);

/* The type that a message's fields give it. */
Pb__MessageType translate_type(const Pb__SystemProperties *system);

/* With the body decompressed. Borrows from `stored`. */
Pb__Message *translate_from_stored(struct arena *arena, const struct message *stored);

#endif
