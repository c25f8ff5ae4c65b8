/* libyaml's time is quadratic in the depth of nested brackets, so files are measured before they
 * are loaded. Pure; any thread. */
#ifndef COMMON_REMOTING_SECURITY_YAML_NESTING_H
#define COMMON_REMOTING_SECURITY_YAML_NESTING_H

#include "common/base/slice.h"

enum { YAML_NESTING_MAX = 16 };

/* The line, from 1, at which the text nests too deeply; 0 if it does not, or if a syntax error
 * comes first. */
size_t yaml_line_nested_too_deeply(struct slice text);

#endif
