#include "common/base/settings/config_words.h"

#include <ctype.h>
#include <strings.h>

static bool is_separator(uint8_t byte)
{
    return byte == '.' || byte == '_';
}

/* Takes the first word off *rest, which must not be empty. */
static struct slice take_word(struct slice *rest)
{
    size_t size = 1;
    while (size < rest->size && !is_separator(rest->data[size]) &&
           !(isupper(rest->data[size]) && islower(rest->data[size - 1]))) {
        size++;
    }
    struct slice word = slice_of(rest->data, size);
    *rest = slice_from(*rest, size + (size < rest->size && is_separator(rest->data[size])));
    return word;
}

static bool same_word(struct slice a, struct slice b)
{
    return a.size == b.size && strncasecmp((const char *)a.data, (const char *)b.data, a.size) == 0;
}

static bool has_word(struct slice text, struct slice word)
{
    bool found = false;
    while (text.size > 0 && !found) {
        found = same_word(take_word(&text), word);
    }
    return found;
}

size_t config_shared_words(struct slice given, struct slice key)
{
    if (given.size == 0 || key.size == 0 || !same_word(take_word(&given), take_word(&key))) {
        return 0;
    }
    size_t count = 1;
    while (given.size > 0) {
        count += has_word(key, take_word(&given));
    }
    return count;
}

size_t config_distance(struct slice a, struct slice b)
{
    size_t row[CONFIG_DISTANCE_SIZE_MAX + 1];
    if (a.size > CONFIG_DISTANCE_SIZE_MAX || b.size > CONFIG_DISTANCE_SIZE_MAX) {
        return SIZE_MAX;
    }
    for (size_t j = 0; j <= b.size; j++) {
        row[j] = j;
    }
    for (size_t i = 1; i <= a.size; i++) {
        size_t diagonal = row[0];
        row[0] = i;
        for (size_t j = 1; j <= b.size; j++) {
            size_t above = row[j];
            size_t replaced = diagonal + ((a.data[i - 1] | 0x20) == (b.data[j - 1] | 0x20) ? 0 : 1);
            size_t least = above < row[j - 1] ? above + 1 : row[j - 1] + 1;
            row[j] = least < replaced ? least : replaced;
            diagonal = above;
        }
    }
    return row[b.size];
}
