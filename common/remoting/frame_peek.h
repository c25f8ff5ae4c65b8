/* Looks at frames that wait in a buffer, without decoding them. Pure; any thread. */
#ifndef COMMON_REMOTING_FRAME_PEEK_H
#define COMMON_REMOTING_FRAME_PEEK_H

#include "common/base/slice.h"

enum { FRAME_CODE_UNKNOWN = -1 };

/* Takes the first frame off `bytes`, and returns false if no whole, well-formed one is left. *code
 * is a hint for scheduling only. It is FRAME_CODE_UNKNOWN unless the header begins with the code,
 * as that of every stock client does. */
bool frame_peek(struct slice *bytes, int32_t *code);

#endif
