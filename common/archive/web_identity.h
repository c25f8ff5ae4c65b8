/* Temporary S3 credentials, for which a token service (STS) takes a token from a file, as
 * Kubernetes projects and rotates it. The AWS_* variables configure it. Blocks; any thread. Private
 * to common/archive. */
#ifndef COMMON_ARCHIVE_WEB_IDENTITY_H
#define COMMON_ARCHIVE_WEB_IDENTITY_H

#include "common/archive/s3_signature.h"
#include "common/base/clock.h"

#define WEB_IDENTITY_ENDPOINT "AWS_ENDPOINT_URL_STS"
#define WEB_IDENTITY_ROLE "AWS_ROLE_ARN"

struct web_identity;

struct token_service {
    /* Posts the form once, and appends the response. Sets *again if a failure may pass. */
    enum status (*post)(void *context, struct object_call *call, struct slice form,
                        struct buf *response, bool *again);
    void *context;
};

/* False also if a credentials file or an access key takes precedence. */
bool web_identity_is_wanted(const struct object_store_options *options);
/* Can the token be read now? Returns NULL, or a static sentence. */
const char *web_identity_check(void);

/* Borrows the clock for life. */
struct web_identity *web_identity_new(struct token_service service, const struct clock *clock);
void web_identity_free(struct web_identity *identity); /* Takes NULL. */

/* After half of their life one caller renews the credentials. The others go on with the old ones,
 * and so does that caller if it fails: the store decides when they end.
 * Errors: those of object_store.h, with *again as above. */
WARN_UNUSED enum status web_identity_get(struct web_identity *identity, struct object_call *call,
                                         struct s3_credentials *out, bool *again);
/* The store has rejected these. True if the next call gives others, or says why there are none. */
bool web_identity_doubt(struct web_identity *identity, const struct s3_credentials *rejected);

#endif
