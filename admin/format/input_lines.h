/* Reads lines of text, as any editor saves them. Lines end with LF or CR LF. A lone CR ends a line
 * only in input that has no LF, since it may otherwise belong to the text. */
#ifndef ADMIN_FORMAT_INPUT_LINES_H
#define ADMIN_FORMAT_INPUT_LINES_H

#include "common/base/buf.h"

#include <stdio.h>

/* Set the first two members, and zero the rest. */
struct input_lines {
    FILE *file;
    /* A longer line is returned with size_max + 1 bytes, and is not read to its end. */
    size_t size_max;
    size_t number; /* The number of the line that was last returned, from 1. */
    bool ended;    /* The last line has been returned. */
    bool cr_alone;
    /* Bytes that were read ahead in search of an LF. They are returned from `held_at` on. */
    struct buf held;
    size_t held_at;
    /* If the first line shows the input to be UTF-16 or UTF-32, the encoding's name as iconv knows
     * it. Such input cannot be split into lines byte by byte. */
    const char *wide_encoding;
};

/* Replaces `line` with the next line, without its ending or a UTF-8 byte order mark. It reads no
 * further, so a line from a pipe is returned at once. Check ferror() afterwards. */
void input_lines_next(struct input_lines *lines, struct buf *line);

void input_lines_close(struct input_lines *lines);

#endif
