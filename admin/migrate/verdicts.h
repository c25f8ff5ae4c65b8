/* The findings of `raftmq migrate plan`: the parts of a source that raftmq would reject or handle
 * differently. Pure.
 *
 * A finding is {severity, check, subject, brokers, detail, remedy}. A blocker must be fixed before
 * the migration, a warning needs a decision, and a note applies to every source of that kind. */
#ifndef ADMIN_MIGRATE_VERDICTS_H
#define ADMIN_MIGRATE_VERDICTS_H

#include "admin/migrate/survey.h"

enum severity { SEVERITY_BLOCKER, SEVERITY_WARNING, SEVERITY_NOTE, SEVERITIES };

struct verdicts {
    /* A JSON object per severity, keyed by the findings' text, so that equal findings of several
     * brokers merge. */
    json_t *findings[SEVERITIES];
    /* True if the source's messages are to be copied, false if the source is to be drained. */
    bool copies;
    const char *broker; /* The broker that new findings are about, or NULL for the whole source. */
};

void verdicts_init(struct verdicts *verdicts, bool copies);
/* Returns the findings as a new array, most severe first, and releases `verdicts`. */
json_t *verdicts_finish(struct verdicts *verdicts);

/* Adds a finding. `check` is a stable name for scripts, and `format` gives the finding's detail
 * text. */
void verdict(struct verdicts *verdicts, enum severity severity, const char *check,
             const char *subject, const char *remedy, const char *format, ...) PRINTF_LIKE(6, 7);

/* Adds a blocker for each part of the source broker that could not be read. */
void judge_troubles(struct verdicts *verdicts, const struct survey *source);
/* `target` holds the settings of a raftmq broker group, or is NULL to compare with raftmq's
 * defaults. */
void judge_settings(struct verdicts *verdicts, const struct survey *source, const json_t *target);
void judge_topics(struct verdicts *verdicts, const struct survey *source, const json_t *target);
void judge_groups(struct verdicts *verdicts, const struct survey *source);
/* Checks a source broker's users. `first` is the source's first broker, which should have the same
 * users. */
void judge_users(struct verdicts *verdicts, const struct survey *source,
                 const struct survey *first);

#endif
