/* Says which responses belong in the account of rejections, and reports the account as
 * observations. Any thread. */
#ifndef COMMON_REMOTING_DIAGNOSIS_REJECTION_REPORT_H
#define COMMON_REMOTING_DIAGNOSIS_REJECTION_REPORT_H

#include "common/base/rejections.h"
#include "common/remoting/command.h"
#include "common/remoting/diagnosis/observations.h"

/* Beside FIELD_APPLICATIONS: for how many milliseconds a rejection must have lasted to be reported.
 * 0 asks for the whole account. */
#define FIELD_LASTING "lastingMs"

/* Sets the request, reason, text and weight of *rejection, and returns true, if the response is an
 * error. For a request that is not `of_application`, "there is no such thing" is a result. */
bool rejection_of_response(int32_t request_code, bool of_application,
                           const struct command *response, struct rejection *rejection);

struct rejection_query {
    const struct clock *clock;
    uint64_t lasting_ms; /* As FIELD_LASTING. */
    const char *server;  /* Such as "node 2"; NULL leaves it to the reader. */
    /* Whether the reader may see a row. NULL: it sees all, and the error of the next start. */
    bool (*shows)(const void *context, const struct rejection *rejection);
    const void *context;
};

/* A report has this member, set to true, if its server keeps an account. */
#define MEMBER_COUNTS_REJECTIONS "countsRejections"

/* Adds the observations to the report. Accepts a NULL account. */
void rejections_report(struct rejections *account, const struct rejection_query *query,
                       struct observations *report);

#endif
