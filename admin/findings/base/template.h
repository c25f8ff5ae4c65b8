/* Fills the texts of findings with their evidence. The console does the same in findings.js. Pure.
 *
 *   {name}   the evidence's member. A list is joined, and shortened after a few items. A member
 *            named …Time is a date, and one named …Ms a duration. `true` prints nothing
 *   [ … ]    left out if a member in it is absent, false, "" or an empty list; not nested */
#ifndef ADMIN_FINDINGS_BASE_TEMPLATE_H
#define ADMIN_FINDINGS_BASE_TEMPLATE_H

#include <jansson.h>

/* Returns a new JSON string. Braces and brackets in the evidence are never interpreted. */
json_t *template_fill(const char *template, const json_t *evidence);

/* Like template_fill(), for a remedy, which has commands between backquotes. A value inside a
 * command is quoted for the shell if it contains `|`, and is replaced by NAME if it has any other
 * special character. */
json_t *template_fill_advice(const char *template, const json_t *evidence);

#endif
