#include "common/remoting/diagnosis/consumer_figures.h"

void figure_add(struct figure *total, enum figure_kind kind, struct figure part)
{
    if (kind != FIGURE_HIGHEST) {
        total->value += part.value;
    } else if (part.value > total->value) {
        total->value = part.value;
    }
    bool known = total->state != FIGURE_UNKNOWN && figure_is_known(part) && total->value >= 0 &&
                 total->value < (double)INT64_MAX;
    *total = figure_if(known, total->value);
}

static void put(struct json_writer *json, const char *key, enum figure_kind kind,
                struct figure figure)
{
    if (!figure_is_known(figure)) {
        return;
    }
    json_key(json, key);
    if (kind == FIGURE_RATE) {
        json_double(json, figure.value);
    } else {
        json_int(json, (int64_t)figure.value);
    }
}

void consumer_figures_put(const struct consumer_figures *figures, struct json_writer *json)
{
#define PUT(member, key, kind) put(json, key, kind, figures->member);
    CONSUMER_FIGURES(PUT)
#undef PUT
}
