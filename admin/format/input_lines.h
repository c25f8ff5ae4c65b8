/* Lines of text, as any editor saves them. They end with LF, CR or both. */
#ifndef ADMIN_FORMAT_INPUT_LINES_H
#define ADMIN_FORMAT_INPUT_LINES_H

#include "common/base/buf.h"

#include <stdio.h>

/* Set the first two members, and zero the rest. */
struct input_lines {
    FILE *file;
    size_t size_max; /* A longer line is returned with one byte more, and not read to its end. */
    size_t number;   /* Of the last line, from 1. */
    bool after_cr;
    /* Set by the first line if the input is UTF-16 or UTF-32, whose lines cannot be told apart
     * byte by byte. It is the name that iconv knows. */
    const char *wide_encoding;
};

/* Replace `line` by the next one, without its ending or a byte order mark of UTF-8. It reads no
 * further, so a pipe's line is returned at once. Check feof() and ferror() afterwards. */
void input_lines_next(struct input_lines *lines, struct buf *line);

#endif
