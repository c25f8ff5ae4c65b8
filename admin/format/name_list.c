#include "admin/format/name_list.h"

#include "common/base/buf.h"
#include "common/base/decimal.h"
#include "common/base/limits.h"
#include "common/base/min_max.h"
#include "common/base/scoped.h"

#include <csv.h>
#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <unictype.h>
#include <unistr.h>

enum {
    ROW_MAX = 1024 * 1024,
    SAMPLE_ROWS = 10, /* They decide the separator. */
    SHOWN_MAX = 64,   /* The most bytes shown of a header or an overlong name. */
    TITLES_MAX = 2048,
};

#define DIGITS "0123456789"

struct name_list {
    struct cli *cli;
    FILE *in;
    struct buf sample; /* The first rows, which are parsed once for each separator. */
    size_t sample_at;
    bool sampling;
    bool after_cr;
    struct csv_parser parser;
    int64_t lines;    /* Read so far. */
    int64_t row_line; /* On which the present row begins. */
    struct buf cells; /* Of that row, each with a NUL after it. */
    int64_t count;
    bool ended;
    const char *failure; /* Why that row could not be read, or NULL. */
    int64_t column;      /* From 1. */
    int64_t width;       /* The number of cells in a row. */
    int64_t header_line; /* 0 if there is no header. */
    int indented;        /* 1 while each row has begun with a space, and -1 once one has not. */
    struct buf line;
    struct buf name;
};

/* Returns every kind of line ending as LF. */
static int next_byte(struct name_list *list)
{
    if (list->sample_at < list->sample.size) {
        return list->sample.data[list->sample_at++];
    }
    int c = getc_unlocked(list->in);
    c = c == '\n' && list->after_cr ? getc_unlocked(list->in) : c;
    list->after_cr = c == '\r';
    c = c == '\r' ? '\n' : c;
    if (list->sampling && c != EOF) {
        buf_put_u8(&list->sample, (uint8_t)c);
        list->sample_at++;
    }
    return c;
}

/* Reads list->line, with its LF. Returns false at the end of the input. */
static bool read_line(struct name_list *list)
{
    struct buf *line = &list->line;
    int c = EOF;
    buf_clear(line);
    flockfile(list->in);
    while (line->size <= ROW_MAX && (c = next_byte(list)) != EOF && c != '\n') {
        buf_put_u8(line, (uint8_t)c);
    }
    funlockfile(list->in);
    bool found = c != EOF || line->size > 0;
    // Concatenated files have byte order marks in the middle.
    buf_consume(line, slice_starts_with(buf_slice(line), "\xEF\xBB\xBF") ? 3 : 0);
    buf_put_u8(line, '\n');
    list->lines += found;
    return found;
}

static void on_cell(void *data, size_t size, void *context)
{
    struct name_list *list = context;
    struct slice cell = slice_of(data, size);
    // A spreadsheet keeps ="0123" as text.
    if (size > 2 && slice_starts_with(cell, "=\"") && cell.data[size - 1] == '"') {
        cell = slice_of(cell.data + 2, size - 3);
    }
    ucs4_t c;
    for (int n; cell.size > 0 &&
                (n = u8_mbtouc(&c, cell.data, cell.size), uc_is_property_white_space(c));) {
        cell = slice_from(cell, (size_t)n);
    }
    for (const uint8_t *last; (last = u8_prev(&c, cell.data + cell.size, cell.data)) != NULL &&
                              uc_is_property_white_space(c);) {
        cell.size = (size_t)(last - cell.data);
    }
    buf_put_slice(&list->cells, cell);
    buf_put_u8(&list->cells, 0);
    list->count++;
}

static void on_row([[maybe_unused]] int terminator, void *context)
{
    ((struct name_list *)context)->ended = true;
}

static void clear_row(struct name_list *list)
{
    buf_clear(&list->cells);
    list->count = 0;
    list->ended = false;
}

/* Returns false if a strict parser finds a quote out of place. */
static bool parse_line(struct name_list *list, unsigned char quote)
{
    csv_set_quote(&list->parser, quote);
    return csv_parse(&list->parser, list->line.data, list->line.size, on_cell, on_row, list) ==
           list->line.size;
}

static int64_t cells_if_unquoted(struct name_list *list)
{
    int64_t count = 1;
    for (size_t i = 0; i < list->line.size; i++) {
        count += list->line.data[i] == csv_get_delim(&list->parser);
    }
    return count;
}

/* Returns false at the end of the input, or with list->failure. An empty line has no cell. */
static bool read_row(struct name_list *list)
{
    size_t size = 0;
    bool has_nul = false;
    bool is_valid = true;
    int64_t first_cells = 0;
    int64_t later_cells = 0;
    clear_row(list);
    list->row_line = list->lines + 1;
    while (!list->ended && is_valid && size <= ROW_MAX && read_line(list)) {
        size += list->line.size;
        has_nul |= memchr(list->line.data, 0, list->line.size) != NULL;
        is_valid = parse_line(list, '"');
        if (list->lines > list->row_line) {
            later_cells = i64_max(later_cells, cells_if_unquoted(list));
        } else if (!is_valid) { // Its writer does not quote.
            (void)csv_fini(&list->parser, NULL, NULL, NULL);
            clear_row(list);
            is_valid = parse_line(list, 0);
        } else if (!list->ended) {
            first_cells = cells_if_unquoted(list);
        }
    }
    // A cell's line breaks are in doubt if two of its lines could be rows.
    bool joins = !is_valid || (list->ended && later_cells > 0 &&
                               i64_min(first_cells, later_cells) >= list->count);
    list->failure =
        ferror(list->in) ? strerror(errno)
        : has_nul        ? "it is not UTF-8 text; save the list as UTF-8"
        : size > ROW_MAX ? "it is longer than 1 MiB, or its quote is not closed"
        : joins
            ? "a quote joins it with later lines that may be rows; export only the column of keys"
        : size > 0 && !list->ended ? "its quote is not closed"
                                   : NULL;
    return list->ended && list->failure == NULL;
}

static enum cli_exit tell_failure(const struct name_list *list)
{
    return list->failure == NULL ? CLI_OK
                                 : cli_fail(list->cli, CLI_USAGE, "line %lld cannot be read: %s",
                                            (long long)list->row_line, list->failure);
}

static void restart(struct name_list *list, char separator)
{
    (void)csv_fini(&list->parser, NULL, NULL, NULL);
    csv_set_delim(&list->parser, (unsigned char)separator);
    // COPY, `mysql -B` and `psql -At` write these without quoting, and a spreadsheet quotes
    // properly.
    (void)csv_set_opts(&list->parser,
                       CSV_REPALL_NL | (separator == '\t' || separator == '|' ? CSV_STRICT : 0));
    list->sample_at = 0;
    list->lines = 0;
}

static const char *cell_at(const struct name_list *list, int64_t number)
{
    const char *cell = (const char *)list->cells.data;
    for (int64_t i = 1; i < number && i < list->count; i++) {
        cell += strlen(cell) + 1;
    }
    return number <= list->count ? cell : "";
}

/* Copies a cell so that it is safe to print, and at most `max` bytes. */
static const char *shown(const char *cell, size_t max, struct buf *out)
{
    struct slice rest = slice_text(cell);
    buf_clear(out);
    while (rest.size > 0 && out->size < max) {
        ucs4_t c;
        size_t size = (size_t)u8_mbtouc(&c, rest.data, rest.size);
        buf_put_slice(out,
                      uc_is_cntrl(c) || c == 0xFFFD ? slice_text("?") : slice_of(rest.data, size));
        rest = slice_from(rest, size);
    }
    buf_put_text(out, rest.size > 0 ? "..." : "");
    return buf_text(out);
}

/* Matches 1.79E+18, 1,79E+18, 1.79E18 and 2E+18, but not the hexadecimal 2E18. */
static bool is_scientific(const char *text)
{
    const char *at = text + strspn(text, DIGITS);
    bool fraction = *at == '.' || *at == ',';
    if (at != text + 1) {
        return false;
    }
    at += fraction ? 1 + strspn(at + 1, DIGITS) : 0;
    if ((*at != 'E' && *at != 'e') || (!fraction && at[1] != '+')) {
        return false;
    }
    at += at[1] == '+' ? 2 : 1;
    return *at != '\0' && at[strspn(at, DIGITS)] == '\0';
}

static const char *flaw_of(const char *cell, const char *shown_cell)
{
    return strlen(cell) > KEY_SIZE_MAX     ? "it is longer than any key"
           : strcmp(cell, shown_cell) != 0 ? "it has control characters"
           : cell[0] == '\0' ? "the key is empty, which is how a database may export NULL"
           : strcasecmp(cell, "NULL") == 0 || strcmp(cell, "\\N") == 0
               ? "the database exported NULL"
           : is_scientific(cell)       ? "a spreadsheet has rounded it; export the column as text"
           : strchr(cell, ' ') != NULL ? "it has a space, which no key has"
                                       : NULL;
}

/* Sets list->width from the sample. Returns the line of its first row of another width, or 0. */
static int64_t measure(struct name_list *list, char separator)
{
    int64_t uneven = 0;
    list->width = 0;
    restart(list, separator);
    for (int rows = 0; rows < SAMPLE_ROWS && list->sample_at <= ROW_MAX && read_row(list); rows++) {
        list->width = list->width == 0 ? list->count : list->width;
        uneven =
            uneven == 0 && list->count > 0 && list->count != list->width ? list->row_line : uneven;
    }
    return uneven;
}

/* Takes the first separator that gives every sampled row the same columns. A semicolon precedes the
 * comma, since it goes with decimal commas. Keys may have a `|`, so it needs --column. */
static enum cli_exit choose_separator(struct name_list *list, bool has_column, char *separator)
{
    int64_t uneven = 0;
    for (const char *at = has_column ? "\t;,|" : "\t;,"; *at != '\0'; at++) {
        int64_t line = measure(list, *at);
        if (line == 0 && list->width > 1) {
            *separator = *at;
            return CLI_OK;
        }
        uneven = uneven == 0 ? line : uneven;
        if (*separator == '\0' && list->width == 0 && list->count > list->ended) {
            *separator = *at; // Unless another fits, report why the first row failed with it.
        }
    }
    for (restart(list, *separator); list->lines < 3 && read_row(list);) {
        const char *line = cell_at(list, 1);
        if (strlen(line) >= 3 && line[strspn(line, "-+")] == '\0') {
            return cli_fail(list->cli, CLI_USAGE,
                            "line %lld is the ruler of a table; export plain rows, as with "
                            "`psql --csv` or `mysql -B`",
                            (long long)list->row_line);
        }
    }
    list->width = 1;
    return uneven == 0 ? CLI_OK
                       : cli_fail(list->cli, CLI_USAGE,
                                  "line %lld has other columns than the first; remove any title "
                                  "above the table, and quote a key that has a separator",
                                  (long long)uneven);
}

static bool is_header(const char *cell, const char *wanted)
{
    return wanted != NULL ? strcasecmp(cell, wanted) == 0
                          : strcasecmp(cell, "key") == 0 || strcasecmp(cell, "keys") == 0 ||
                                strcasecmp(cell, "transaction_id") == 0;
}

/* Reads the first row to set list->column. `wanted` is a header's name, or NULL. */
static enum cli_exit choose_column(struct name_list *list, const char *wanted)
{
    SCOPED(buf_close) struct buf titles = {};
    int64_t matches = 0;
    while (read_row(list) && list->count == 0) {
    }
    int64_t chosen = list->column > 0 ? list->column : wanted == NULL && list->width == 1;
    const char *cell = (const char *)list->cells.data;
    for (int64_t i = 1; i <= list->count; i++, cell += strlen(cell) + 1) {
        if (is_header(cell, wanted) && (list->column == 0 || list->column == i)) {
            matches++;
            chosen = i;
        }
        if (titles.size < TITLES_MAX) {
            buf_printf(&titles, "%s%lld \"%s\"", i > 1 ? ", " : "", (long long)i,
                       shown(cell, SHOWN_MAX, &list->name));
        }
    }
    list->column = chosen > 0 ? chosen : 1;
    list->header_line = matches == 1 ? list->row_line : 0;
    if (list->failure != NULL || list->count == 0) {
        return tell_failure(list);
    }
    if (chosen == 0 || chosen > list->width || matches > 1) {
        return cli_fail(
            list->cli, CLI_USAGE,
            "line %lld has %s; remove any title above the table, or choose one with --column: %s%s",
            (long long)list->row_line,
            wanted != NULL && matches > 1            ? "several columns of that name"
            : wanted != NULL || chosen > list->width ? "no such column"
                                                     : "several columns",
            buf_text(&titles),
            u8_check(list->cells.data, list->cells.size) == NULL ? "" : "; that line is not UTF-8");
    }
    return matches == 0
               ? CLI_OK
               : cli_fail(list->cli, CLI_OK, "line %lld is a header; reading column %lld, \"%s\"",
                          (long long)list->row_line, (long long)chosen,
                          shown(cell_at(list, chosen), SHOWN_MAX, &list->name));
}

enum cli_exit name_list_open(struct cli *cli, FILE *in, const char *column, struct name_list **list)
{
    int64_t number = 0;
    bool numbered = column != NULL && decimal_parse(slice_text(column), &number);
    *list = NULL;
    if (numbered ? number < 1 : column != NULL && column[0] == '\0') {
        return cli_fail(cli, CLI_USAGE, "--column needs a header's name or a number from 1");
    }
    struct name_list *opened = mem_alloc(sizeof *opened);
    *opened =
        (struct name_list){.cli = cli, .in = in, .sampling = true, .column = numbered ? number : 0};
    ASSERT(csv_init(&opened->parser, 0) == 0);
    csv_set_realloc_func(&opened->parser, mem_realloc);
    char separator = '\0'; // No line has one.
    enum cli_exit code = choose_separator(opened, column != NULL, &separator);
    restart(opened, separator);
    code = code == CLI_OK ? choose_column(opened, numbered ? NULL : column) : code;
    restart(opened, separator);
    opened->sampling = false;
    if (code == CLI_OK) {
        *list = opened;
    } else {
        name_list_close(opened);
    }
    return code;
}

bool name_list_next(struct name_list *list, struct listed_name *name, enum cli_exit *code)
{
    // An empty line is a NULL, unless rows have a separator, or are all indented as by `psql -t`.
    bool found;
    while ((found = read_row(list)) &&
           (list->row_line <= list->header_line || (list->line.size == 1 && list->indented > 0) ||
            (list->count == 0 && list->width > 1))) {
    }
    list->indented = list->indented >= 0 && list->line.data[0] == ' ' ? 1 : -1;
    const char *cell = cell_at(list, list->column);
    *code = tell_failure(list);
    if (found && u8_check((const uint8_t *)cell, strlen(cell)) != NULL) {
        *code = cli_fail(list->cli, CLI_USAGE, "line %lld is not UTF-8; save the list as UTF-8",
                         (long long)list->row_line);
    }
    name->line = list->row_line;
    name->text = shown(cell, strlen(cell) > KEY_SIZE_MAX ? SHOWN_MAX : KEY_SIZE_MAX, &list->name);
    name->flaw = list->count > 0 && list->count != list->width
                     ? "the row has other columns than the first"
                     : flaw_of(cell, name->text);
    return found && *code == CLI_OK;
}

void name_list_close(struct name_list *list)
{
    if (list != NULL) {
        csv_free(&list->parser);
        buf_close(&list->sample);
        buf_close(&list->cells);
        buf_close(&list->line);
        buf_close(&list->name);
        free(list);
    }
}
