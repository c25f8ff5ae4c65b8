#include "common/base/cluster/health.h"

#include "common/base/check.h"

#include <string.h>

#define ROW(name, word, text, serves) [HEALTH_##name] = {(word), (text), (serves)},
static const struct {
    const char *word;
    const char *text;
    bool serves;
} rows[] = {HEALTH_TABLE(ROW)};

const char *health_word(enum health health)
{
    ASSERT(health != HEALTH_OTHER);
    return rows[health].word;
}

enum health health_parse(const char *word)
{
    for (size_t i = HEALTH_OK; word != NULL && i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(word, rows[i].word) == 0) {
            return (enum health)i;
        }
    }
    return HEALTH_OTHER;
}

bool health_serves(enum health health)
{
    return rows[health].serves;
}

const char *health_text(const char *word)
{
    const char *text = rows[health_parse(word)].text;
    return text != NULL ? text : word;
}
