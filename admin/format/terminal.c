#include "admin/format/terminal.h"

#include "common/base/buf.h"
#include "common/base/settings/config_syntax.h"

#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <uniwidth.h>

enum { WIDTH_MIN = 40 };

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

static struct {
    FILE *stream;
    int descriptor;
} aliases[2];

void terminal_alias(FILE *out, FILE *err, int out_descriptor, int err_descriptor)
{
    aliases[0].stream = out;
    aliases[0].descriptor = out_descriptor;
    aliases[1].stream = err;
    aliases[1].descriptor = err_descriptor;
}

int terminal_descriptor(FILE *out)
{
    return out == aliases[0].stream   ? aliases[0].descriptor
           : out == aliases[1].stream ? aliases[1].descriptor
                                      : fileno(out);
}

bool terminal_is_interactive(FILE *out)
{
    return !is_set("RAFTMQ_PLAIN_OUTPUT") && isatty(terminal_descriptor(out));
}

size_t terminal_width(FILE *out)
{
    struct winsize size = {};
    bool known =
        terminal_is_interactive(out) && ioctl(terminal_descriptor(out), TIOCGWINSZ, &size) == 0;
    return known && size.ws_col >= WIDTH_MIN ? size.ws_col : 0;
}

size_t terminal_columns(struct slice text)
{
    return text.size == 0 ? 0 : (size_t)u8_width(text.data, text.size, "UTF-8");
}

/* An SGR parameter; NULL for a word without a colour. */
static const char *colour_of(struct slice word)
{
    static const char *const colours[][2] = {
        {"32", "ok,healthy,finished,committed,up"},
        {"33", "warning,lagging,retrying,pending,undecided,unknown,replica down,given up"},
        {"31", "problem,critical,failing,stuck,expired,dead letter,no leader,unreachable,down"},
    };
    for (size_t i = 0; i < sizeof colours / sizeof colours[0]; i++) {
        struct slice states = slice_text(colours[i][1]);
        for (struct slice state; config_next_item(&states, ',', &state);) {
            if (slice_equals(state, word)) {
                return colours[i][0];
            }
        }
    }
    return NULL;
}

void terminal_state(FILE *out, struct slice word)
{
    const char *colour = colour_of(word);
    if (colour != NULL && !is_set("NO_COLOR") &&
        !slice_equals_text(slice_text(is_set("TERM") ? getenv("TERM") : "dumb"), "dumb") &&
        terminal_width(out) > 0) {
        (void)fprintf(out, "\033[%sm%.*s\033[0m", colour, SLICE_ARGS(word));
    } else {
        (void)fprintf(out, "%.*s", SLICE_ARGS(word));
    }
}

static size_t spaces_at(struct slice text)
{
    size_t count = 0;
    while (count < text.size && text.data[count] == ' ') {
        count++;
    }
    return count;
}

/* A command is one word, so that it can be copied. It stands between backquotes, or in a hint such
 * as "(see raftmq help)". */
static struct slice word_at(struct slice text)
{
    size_t size = 0;
    for (; size < text.size && text.data[size] != ' '; size++) {
        struct slice rest = slice_from(text, size + 1);
        int end = text.data[size] == '`' ? '`' : ')';
        if (end == '`' || (text.data[size] == '(' && slice_starts_with(rest, "see raftmq "))) {
            const uint8_t *found = rest.size == 0 ? NULL : memchr(rest.data, end, rest.size);
            size = found == NULL ? size : (size_t)(found - text.data);
        }
    }
    return slice_of(text.data, size);
}

size_t terminal_words(FILE *out, struct slice line, size_t column, size_t hang)
{
    size_t width = terminal_width(out);
    size_t end = column + terminal_columns(line);
    if (column > 0 && end <= width) {
        terminal_state(out, line);
        return end;
    }
    while (line.size > 0) {
        size_t gap = spaces_at(line);
        struct slice word = word_at(slice_from(line, gap));
        size_t columns = terminal_columns(word);
        line = slice_from(line, gap + word.size);
        if (width > 0 && column > hang && column + gap + columns > width) {
            (void)fputc('\n', out);
            column = 0;
            // A long command gives up its indentation before it overflows.
            gap = hang + columns > width && columns <= width ? width - columns : hang;
        } else if (column == 0 && gap == 0 && word.data[word.size - 1] == ':') {
            terminal_state(out, slice_of(word.data, word.size - 1));
            word = slice_text(":");
        }
        (void)fprintf(out, "%*s%.*s", (int)gap, "", SLICE_ARGS(word));
        column += gap + columns;
    }
    return column;
}

void terminal_line(FILE *out, struct slice line, size_t hang)
{
    size_t half = terminal_width(out) / 2;
    (void)terminal_words(out, line, 0, hang > half ? half : hang);
    (void)fputc('\n', out);
}

/* Where the second column of a line begins; 0 if it has none. */
static size_t second_column(struct slice line)
{
    for (size_t at = spaces_at(line); at + 1 < line.size; at++) {
        if (line.data[at] == ' ' && line.data[at + 1] == ' ') {
            return at + spaces_at(slice_from(line, at));
        }
    }
    return 0;
}

static struct slice next_line(struct slice *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->size);
    struct slice line = slice_of(text->data, end == NULL ? text->size : (size_t)(end - text->data));
    *text = slice_from(*text, line.size + (end != NULL));
    return line;
}

void terminal_page(FILE *out, struct slice text)
{
    if (terminal_width(out) == 0) {
        (void)fwrite(text.data, 1, text.size, out);
        return;
    }
    struct buf paragraph = {};
    while (text.size > 0) {
        struct slice line = next_line(&text);
        if (line.size == 0 || (line.data[0] == ' ' && second_column(line) == 0)) {
            (void)fprintf(out, "%.*s\n", SLICE_ARGS(line));
        } else if (second_column(line) > 0) {
            terminal_line(out, line, second_column(line));
        } else {
            buf_printf(&paragraph, "%s%.*s", paragraph.size > 0 ? " " : "", SLICE_ARGS(line));
            if (strchr(".:", line.data[line.size - 1]) != NULL || text.size == 0 ||
                strchr(" \n", text.data[0]) != NULL ||
                second_column(next_line(&(struct slice){text.data, text.size})) > 0) {
                terminal_line(out, buf_slice(&paragraph), 0);
                buf_clear(&paragraph);
            }
        }
    }
    buf_close(&paragraph);
}
