#include "broker/grpc/format/proto.h"
#include "common/base/buf.h"
#include "common/base/min_max.h"
#include "common/base/utf8.h"

#include <stdarg.h>

#include <stdio.h>

enum {
    /* How much memory decoding may take for each byte on the wire. A short property takes 10 bytes
     * on the wire and about 200 decoded. */
    EXPANSION_FACTOR = 24,
    EXPANSION_MIN = 1024 * 1024,
    EXPANSION_MAX = 8 * 1024 * 1024,
    ALLOCATION_OVERHEAD = 16,
    STATUS_TEXT_SIZE = 512,
    NS_PER_MS = 1000000
};

struct allowance {
    struct arena *arena;
    size_t used;
    size_t limit;
};

void *proto_new(struct arena *arena, const ProtobufCMessageDescriptor *type)
{
    void *message = arena_alloc(arena, type->sizeof_message);
    protobuf_c_message_init(type, message);
    return message;
}

static void *allocate(void *context, size_t size)
{
    struct allowance *allowance = context;
    allowance->used += size + ALLOCATION_OVERHEAD;
    return allowance->used > allowance->limit ? NULL : arena_alloc(allowance->arena, size);
}

static void leave_to_arena(void *context, void *memory)
{
    (void)context;
    (void)memory;
}

void *proto_decode(struct arena *arena, const ProtobufCMessageDescriptor *type, struct slice bytes,
                   size_t *used)
{
    size_t expansion = EXPANSION_MIN + (EXPANSION_FACTOR * bytes.size);
    struct allowance allowance = {.arena = arena,
                                  .limit = bytes.size + u64_min(expansion, EXPANSION_MAX)};
    ProtobufCAllocator allocator = {allocate, leave_to_arena, &allowance};
    void *message = protobuf_c_message_unpack(type, &allocator, bytes.size, bytes.data);
    *used = allowance.used;
    return message;
}

ProtobufCBinaryData proto_text(struct arena *arena, struct slice text)
{
    if (utf8_valid(text)) {
        return proto_bytes(arena_copy(arena, text));
    }
    ProtobufCBinaryData valid = {.data = arena_array(arena, text.size, UTF8_SIZE_MAX)};
    while (text.size > 0) {
        valid.len += utf8_put(utf8_next(&text), valid.data + valid.len);
    }
    return valid;
}

Pb__Time *proto_time(struct arena *arena, int64_t ms)
{
    // An out-of-range time becomes 0. SDKs throw on a time outside the years 1 to 9999, and a
    // producer can set any born time.
    const int64_t latest_ms = 253402300799999;
    Pb__Time *time = PROTO_NEW(arena, time);
    if (ms > 0 && ms <= latest_ms) {
        time->seconds = ms / 1000;
        time->nanos = (int32_t)(ms % 1000) * NS_PER_MS;
    }
    return time;
}

int64_t proto_ms(const Pb__Time *time)
{
    if (time == NULL || time->seconds < 0 || time->seconds > INT64_MAX / NS_PER_MS ||
        time->nanos < 0) {
        return -1;
    }
    return time->seconds * 1000 + time->nanos / NS_PER_MS;
}

Pb__Status *proto_ok(struct arena *arena)
{
    Pb__Status *status = PROTO_NEW(arena, status);
    status->code = PB__CODE__OK;
    status->message = proto_bytes(slice_text("OK"));
    return status;
}

Pb__Status *proto_status(struct arena *arena, Pb__Code code, const char *format, ...)
{
    char text[STATUS_TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    Pb__Status *status = PROTO_NEW(arena, status);
    status->code = code;
    status->message = proto_text(arena, slice_text(text));
    return status;
}

struct slice proto_filter_type(const Pb__FilterExpression *filter)
{
    return slice_text(filter != NULL && filter->type == PB__FILTER_TYPE__SQL ? "SQL92" : "TAG");
}

struct slice proto_filter_text(const Pb__FilterExpression *filter)
{
    return filter == NULL || filter->expression.len == 0 ? slice_text("*")
                                                         : proto_slice(filter->expression);
}
