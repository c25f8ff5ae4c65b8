/* Compares setting names by their words, to suggest the right key for an unknown one. Pure. */
#ifndef COMMON_BASE_SETTINGS_CONFIG_WORDS_H
#define COMMON_BASE_SETTINGS_CONFIG_WORDS_H

#include "common/base/slice.h"

/* How many words of `given` occur in `key`, ignoring case; 0 unless both begin with the same word.
 * A dot, an underscore or a capital after a small letter begins a word. */
size_t config_shared_words(struct slice given, struct slice key);

enum { CONFIG_DISTANCE_SIZE_MAX = 64 };

/* The edit distance: how many letters to insert, delete or replace, ignoring case, to turn `a` into
 * `b`. SIZE_MAX if either is too long. */
size_t config_distance(struct slice a, struct slice b);

#endif
