#include "common/remoting/diagnosis/observations.h"

const char *observation_word(enum observation_kind kind)
{
#define WORD(name, word) (word),
    static const char *const words[] = {OBSERVATION_TABLE(WORD)};
#undef WORD
    ASSERT(kind < OBSERVATION_KINDS);
    return words[kind];
}

void observations_begin(struct observations *report, struct buf *out)
{
    *report =
        (struct observations){.json = {.out = out}, .per_kind_max = OBSERVATIONS_PER_KIND_MAX};
    json_begin(&report->json, '{');
    json_key(&report->json, "observations");
    json_begin(&report->json, '[');
}

void observations_end(struct observations *report)
{
    json_end(&report->json, ']');
    json_key(&report->json, "truncated");
    json_begin(&report->json, '[');
    for (enum observation_kind kind = 0; kind < OBSERVATION_KINDS; kind++) {
        if (report->counts[kind] > report->per_kind_max) {
            json_text(&report->json, slice_text(observation_word(kind)));
        }
    }
    json_end(&report->json, ']');
    json_key(&report->json, "omitted");
    json_begin(&report->json, '{');
    for (enum observation_kind kind = 0; kind < OBSERVATION_KINDS; kind++) {
        if (report->counts[kind] > report->per_kind_max) {
            json_member_int(&report->json, observation_word(kind),
                            report->counts[kind] - report->per_kind_max);
        }
    }
    json_end(&report->json, '}');
}

bool observation_begin(struct observations *report, enum observation_kind kind, const char *key,
                       struct slice name)
{
    if (++report->counts[kind] > report->per_kind_max) {
        return false;
    }
    json_begin(&report->json, '{');
    json_member_text(&report->json, "kind", slice_text(observation_word(kind)));
    json_member_text(&report->json, key, name);
    return true;
}

void observation_end(struct observations *report)
{
    json_end(&report->json, '}');
}

void observation_put_list(struct observations *report, const char *key, struct slice text)
{
    json_key(&report->json, key);
    json_begin(&report->json, '[');
    json_text(&report->json, text);
    json_end(&report->json, ']');
}

void observation_put_hosts(struct observations *report, const char *key, const struct host *hosts,
                           size_t count)
{
    char text[HOST_TEXT_SIZE];
    json_key(&report->json, key);
    json_begin(&report->json, '[');
    for (size_t i = 0; i < count; i++) {
        json_text(&report->json, slice_text(host_text(hosts[i], text)));
    }
    json_end(&report->json, ']');
}
