#include "admin/format/deadline.h"

#include "admin/format/output.h"

#include <time.h>

void deadline_keep_earlier(json_t *to, const json_t *from)
{
    static const char *const keys[] = {"deadlineTime", "deadlineRule", "deadlineForecast",
                                       "deadlinePassed"};
    json_int_t known = json_member_number(to, "deadlineTime");
    json_int_t other = json_member_number(from, "deadlineTime");
    for (size_t i = 0; other > 0 && (known == 0 || other < known) && i < OUTPUT_COUNT(keys); i++) {
        json_object_set(to, keys[i], json_object_get(from, keys[i]));
    }
}

static json_t *text_of(const json_t *row)
{
    time_t seconds = (time_t)(json_member_number(row, "deadlineTime") / 1000);
    struct tm parts;
    char date[32] = "?";
    if (json_is_true(json_object_get(row, "deadlinePassed"))) {
        return json_string("next trim");
    }
    if (gmtime_r(&seconds, &parts) != NULL) {
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    bool forecast = json_is_true(json_object_get(row, "deadlineForecast"));
    return json_sprintf("%s%s", forecast ? "about " : "", date);
}

void deadlines_add_text(const struct cli *cli, json_t *rows)
{
    for (size_t i = 0; !cli->json && i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        if (json_member_number(row, "deadlineTime") > 0) {
            json_object_set_new(row, "keptUntil", text_of(row));
        }
    }
}
