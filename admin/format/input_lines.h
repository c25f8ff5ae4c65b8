/* Lines of text, as any editor saves them. They end with LF or CR LF. A CR alone ends one only in
 * input that has no LF, since it may belong to the text. */
#ifndef ADMIN_FORMAT_INPUT_LINES_H
#define ADMIN_FORMAT_INPUT_LINES_H

#include "common/base/buf.h"

#include <stdio.h>

/* Set the first two members, and zero the rest. */
struct input_lines {
    FILE *file;
    size_t size_max; /* A longer line is returned with one byte more, and not read to its end. */
    size_t number;   /* Of the last line, from 1. */
    bool ended;      /* The last line has been returned. */
    bool cr_alone;
    struct buf held; /* Read in search of an LF, and returned from `held_at` on. */
    size_t held_at;
    /* Set by the first line if the input is UTF-16 or UTF-32, whose lines cannot be told apart
     * byte by byte. It is the name that iconv knows. */
    const char *wide_encoding;
};

/* Replace `line` by the next one, without its ending or a byte order mark of UTF-8. It reads no
 * further, so a pipe's line is returned at once. Check ferror() afterwards. */
void input_lines_next(struct input_lines *lines, struct buf *line);

void input_lines_close(struct input_lines *lines);

#endif
