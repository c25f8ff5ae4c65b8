/* Fills the texts of findings with their evidence. The console does the same in findings.js. Pure.
 *
 *   {name}   the evidence's member. A list is joined, and shortened after a few items. A member
 *            named …Time is a date, and one named …Ms a duration. `true` prints nothing
 *   [ … ]    left out if a member in it is absent, false, "" or an empty list; not nested */
#ifndef ADMIN_FINDINGS_TEMPLATE_H
#define ADMIN_FINDINGS_TEMPLATE_H

#include <jansson.h>

/* A new string. The evidence is never read as a template. */
json_t *template_fill(const char *template, const json_t *evidence);

/* The same for a remedy, which has commands between backquotes. A value in one is quoted for the
 * shell if it has a `|`, and replaced by NAME if it is no plain word otherwise. */
json_t *template_fill_advice(const char *template, const json_t *evidence);

#endif
