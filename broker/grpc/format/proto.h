/* Helpers for the protobuf messages that are generated from messaging.proto. Results are allocated
 * in the arena. Pure. */
#ifndef BROKER_GRPC_FORMAT_PROTO_H
#define BROKER_GRPC_FORMAT_PROTO_H

#include "common/base/arena.h"
#include "common/base/check.h"

#include <messaging.pb-c.h>

/* Allocates an empty protobuf message, as in PROTO_NEW(arena, send_result_entry). */
#define PROTO_NEW(arena, type) proto_new(arena, &pb__##type##__descriptor)
void *proto_new(struct arena *arena, const ProtobufCMessageDescriptor *type);

/* Returns NULL if the bytes are malformed, or if decoding would expand them by more than 1 MiB plus
 * 24 times their size, or by more than 8 MiB. *used receives the memory taken. */
void *proto_decode(struct arena *arena, const ProtobufCMessageDescriptor *type, struct slice bytes,
                   size_t *used);

static inline struct slice proto_slice(ProtobufCBinaryData bytes)
{
    return bytes.len == 0 ? slice_text("") : slice_of(bytes.data, bytes.len);
}

/* The result borrows `bytes`. */
static inline ProtobufCBinaryData proto_bytes(struct slice bytes)
{
    return (ProtobufCBinaryData){bytes.size, (uint8_t *)bytes.data};
}

/* Returns an empty slice if `resource` is NULL. */
static inline struct slice proto_name(const Pb__Resource *resource)
{
    return resource == NULL ? slice_text("") : proto_slice(resource->name);
}

/* Copies `text` and replaces any invalid UTF-8, which would make an SDK reject the whole
 * response. */
ProtobufCBinaryData proto_text(struct arena *arena, struct slice text);

Pb__Time *proto_time(struct arena *arena, int64_t ms);
/* Converts to milliseconds. Returns -1 if the time is absent, negative or out of range. */
int64_t proto_ms(const Pb__Time *time);

Pb__Status *proto_ok(struct arena *arena);
Pb__Status *proto_status(struct arena *arena, Pb__Code code, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* These two functions return a filter's type and expression as remoting requests spell them.
 * `filter` may be NULL. The results are borrowed. */
struct slice proto_filter_type(const Pb__FilterExpression *filter);
struct slice proto_filter_text(const Pb__FilterExpression *filter);

#endif
