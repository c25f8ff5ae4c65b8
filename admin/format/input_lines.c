#include "admin/format/input_lines.h"

/* Whether every second byte is zero, from `first` on, and no other one is. */
static bool has_zeros_between(struct slice line, size_t first)
{
    for (size_t i = 0; i < line.size; i++) {
        if ((line.data[i] == 0) != (i % 2 == first)) {
            return false;
        }
    }
    return line.size >= 8;
}

/* Detects UTF-16 or UTF-32 by the byte order mark, or else by the zero bytes of Latin text. Returns
 * NULL for any other encoding. */
static const char *wide_encoding_of(struct slice line)
{
    if (line.size >= 4 &&
        (memcmp(line.data, "\xFF\xFE\0\0", 4) == 0 || memcmp(line.data, "\0\0\xFE\xFF", 4) == 0)) {
        return "UTF-32";
    }
    if (slice_starts_with(line, "\xFF\xFE") || slice_starts_with(line, "\xFE\xFF")) {
        return "UTF-16";
    }
    return has_zeros_between(line, 1) ? "UTF-16LE" : has_zeros_between(line, 0) ? "UTF-16BE" : NULL;
}

static int next_byte(struct input_lines *lines)
{
    return lines->held_at < lines->held.size ? lines->held.data[lines->held_at++]
                                             : getc_unlocked(lines->file);
}

/* Returns the byte that ended the line, or EOF. */
static int read_line(struct input_lines *lines, struct buf *line)
{
    static const char mark[] = "\xEF\xBB\xBF";
    int c = EOF;
    buf_clear(line);
    flockfile(lines->file);
    while (line->size <= lines->size_max && (c = next_byte(lines)) != EOF && c != '\n' &&
           !(c == '\r' && lines->cr_alone)) {
        buf_put_u8(line, (uint8_t)c);
        if (line->size == sizeof mark - 1 && slice_starts_with(buf_slice(line), mark)) {
            // Drop a byte order mark on any line, because concatenated files have them in the
            // middle.
            buf_clear(line);
        }
    }
    funlockfile(lines->file);
    line->size -= c == '\n' && line->size > 0 && line->data[line->size - 1] == '\r';
    return c;
}

void input_lines_next(struct input_lines *lines, struct buf *line)
{
    int end = read_line(lines, line);
    if (++lines->number == 1) {
        lines->wide_encoding = wide_encoding_of(buf_slice(line));
        lines->cr_alone =
            end != '\n' && line->size > 0 && memchr(line->data, '\r', line->size) != NULL;
        if (lines->cr_alone) {
            buf_put_slice(&lines->held, buf_slice(line));
            end = read_line(lines, line);
        }
    }
    lines->ended = end == EOF;
}

void input_lines_close(struct input_lines *lines)
{
    buf_close(&lines->held);
}
