#include "admin/format/input_lines.h"

/* Whether every second byte is zero, from `first` on, and no other one is. */
static bool has_zeros_between(struct slice line, size_t first)
{
    for (size_t i = 0; i < line.size; i++) {
        if ((line.data[i] == 0) != (i % 2 == first)) {
            return false;
        }
    }
    return line.size >= 2;
}

/* By the byte order mark, or else by the zeros of Latin text. */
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

void input_lines_next(struct input_lines *lines, struct buf *line)
{
    static const char mark[] = "\xEF\xBB\xBF";
    int c = getc_unlocked(lines->file);
    if (c == '\n' && lines->after_cr) {
        c = getc_unlocked(lines->file);
    }
    buf_clear(line);
    for (; c != EOF && c != '\n' && c != '\r'; c = getc_unlocked(lines->file)) {
        buf_put_u8(line, (uint8_t)c);
        if (line->size == sizeof mark - 1 && slice_starts_with(buf_slice(line), mark)) {
            buf_clear(line); // Joined files have one in the middle.
        }
        if (line->size > lines->size_max) {
            break;
        }
    }
    lines->after_cr = c == '\r';
    if (++lines->number == 1) {
        lines->wide_encoding = wide_encoding_of(buf_slice(line));
    }
}
