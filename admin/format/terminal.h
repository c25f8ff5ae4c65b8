/* Fits output to a person's terminal. Anything else gets plain text: a pipe, a file, a terminal
 * without a size, as `docker exec -t` gives a script, and any stream while RAFTMQ_PLAIN_OUTPUT is
 * set. Any thread. */
#ifndef ADMIN_FORMAT_TERMINAL_H
#define ADMIN_FORMAT_TERMINAL_H

#include "common/base/slice.h"

#include <stdio.h>

/* Declares where two streams without a descriptor of their own write to. Before other threads
 * start. */
void terminal_alias(FILE *out, FILE *err, int out_descriptor, int err_descriptor);
/* As fileno(), also for those. */
int terminal_descriptor(FILE *out);

/* Whether the stream is a terminal, of any size, and nobody has asked for plain output. */
bool terminal_is_interactive(FILE *out);

/* In columns; 0 if output to this stream must stay as it is. */
size_t terminal_width(FILE *out);

/* The columns that a UTF-8 text takes, in any locale. A malformed sequence takes one. */
size_t terminal_columns(struct slice text);

/* Prints a line and its end. It breaks at spaces, but not in a `command`, and indents the further
 * lines by `hang` columns. The first word is coloured if it is a state and ends with a colon. */
void terminal_line(FILE *out, struct slice line, size_t hang);

/* The same from `column` on, without the end. Returns the column that it has reached. */
size_t terminal_words(FILE *out, struct slice line, size_t column, size_t hang);

/* Prints a word, in colour if it is a state. NO_COLOR and TERM=dumb turn colours off. */
void terminal_state(FILE *out, struct slice word);

/* Prints help. It fills paragraphs anew, and wraps the second column of a table. Other
 * indented lines are commands, and stay whole. */
void terminal_page(FILE *out, struct slice text);

#endif
