/* Bodies that their senders compressed. Pure; any thread. */
#ifndef COMMON_REMOTING_DECODING_UNPACK_H
#define COMMON_REMOTING_DECODING_UNPACK_H

#include "common/base/buf.h"
#include "common/base/status.h"

/* Of a message's sysFlag: whether its body is compressed, and how. */
enum { SYS_FLAGS_OF_PACKING = 0x701 };

/* Append the content of a compressed body, at most size_max bytes; nothing if it fails.
 * Errors: STATUS_MALFORMED      it is not what sys_flag says, or not all of it.
 *         STATUS_LIMIT          its content is larger.
 *         STATUS_NOT_SUPPORTED  sys_flag names a compression that we do not know. */
WARN_UNUSED enum status unpack_append(int32_t sys_flag, struct slice body, size_t size_max,
                                      struct buf *out);

#endif
