/* The type numbers are those of Apache's CompressionType and MessageSysFlag. Frames are as
 * LZ4FrameOutputStream and ZstdOutputStream write them. */
#include "common/remoting/decoding/unpack.h"

#include "common/remoting/inflate.h"

#include <lz4frame.h>
#include <zstd.h>

enum {
    PIECE_SIZE = 64 * 1024,
    TYPE_SHIFT = 8,
    TYPE_MASK = 7,
    TYPE_OLD_ZLIB = 0, /* Clients before 4.9.4 flag a body as compressed without naming a type. */
    TYPE_LZ4 = 1,
    TYPE_ZSTD = 2,
    TYPE_ZLIB = 3,
};

/* Decompresses up to *size bytes into `to`, sets *size to the bytes produced, and advances *packed
 * past the input consumed. *whole is true if no frame is left unfinished. False if the input is
 * corrupt. */
typedef bool unpack_piece(void *context, struct slice *packed, uint8_t *to, size_t *size,
                          bool *whole);

static bool lz4_piece(void *context, struct slice *packed, uint8_t *to, size_t *size, bool *whole)
{
    size_t used = packed->size;
    size_t result = LZ4F_decompress(context, to, size, packed->data, &used, NULL);
    *packed = slice_from(*packed, used);
    *whole = result == 0;
    return !LZ4F_isError(result);
}

static bool zstd_piece(void *context, struct slice *packed, uint8_t *to, size_t *size, bool *whole)
{
    ZSTD_inBuffer in = {packed->data, packed->size, 0};
    ZSTD_outBuffer out = {to, *size, 0};
    size_t result = ZSTD_decompressStream(context, &out, &in);
    *packed = slice_from(*packed, in.pos);
    *size = out.pos;
    *whole = result == 0;
    return !ZSTD_isError(result);
}

static enum status unpack_frames(unpack_piece *piece, void *context, struct slice packed,
                                 size_t size_max, struct buf *out)
{
    size_t start = out->size;
    bool whole = false;
    bool more = true;
    while (more) {
        size_t size = PIECE_SIZE;
        buf_reserve(out, PIECE_SIZE);
        if (!piece(context, &packed, out->data + out->size, &size, &whole)) {
            whole = false;
            break;
        }
        out->size += size;
        // If the piece was filled, the decoder may hold more output even though no input is left.
        more = out->size - start <= size_max && (packed.size > 0 || (!whole && size == PIECE_SIZE));
    }
    if (out->size - start > size_max) {
        out->size = start;
        return STATUS_LIMIT;
    }
    out->size = whole ? out->size : start;
    return whole ? STATUS_OK : STATUS_MALFORMED;
}

static enum status unpack_lz4(struct slice body, size_t size_max, struct buf *out)
{
    LZ4F_dctx *context;
    ASSERT(!LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)));
    enum status status = unpack_frames(lz4_piece, context, body, size_max, out);
    LZ4F_freeDecompressionContext(context);
    return status;
}

static enum status unpack_zstd(struct slice body, size_t size_max, struct buf *out)
{
    ZSTD_DStream *context = ZSTD_createDStream();
    ASSERT(context != NULL);
    enum status status = unpack_frames(zstd_piece, context, body, size_max, out);
    ZSTD_freeDStream(context);
    return status;
}

enum status unpack_append(int32_t sys_flag, struct slice body, size_t size_max, struct buf *out)
{
    switch (sys_flag >> TYPE_SHIFT & TYPE_MASK) {
    case TYPE_OLD_ZLIB:
    case TYPE_ZLIB:
        return inflate_append(body, size_max, out);
    case TYPE_LZ4:
        return unpack_lz4(body, size_max, out);
    case TYPE_ZSTD:
        return unpack_zstd(body, size_max, out);
    default:
        return STATUS_NOT_SUPPORTED;
    }
}
