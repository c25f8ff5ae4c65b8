/* Pages of the manual that a table in the source determines. */
#ifndef TESTS_SUPPORT_GENERATED_PAGE_H
#define TESTS_SUPPORT_GENERATED_PAGE_H

#include "common/base/buf.h"

/* Fails the test unless docs/<name> is exactly this text. UPDATE_GOLDEN=1 rewrites it instead. */
void generated_page_check(const char *name, struct slice text);

#endif
