#include "common/archive/back_ends.h"

#include "common/archive/s3_signature.h"
#include "common/archive/web_identity.h"

#include <time.h>
#include <unistd.h>

#define FILE_SCHEME "file://"
#define S3_SCHEME "s3://"

enum { NAP_MS = 50 };

enum status object_store_open(const struct object_store_options *options, struct object_call *call,
                              struct object_store **out)
{
    const char *url = object_option_set(options->url) ? options->url : "";
    if (slice_starts_with(slice_text(url), S3_SCHEME)) {
        return s3_store_open(url + strlen(S3_SCHEME), options, call, out);
    }
    url += slice_starts_with(slice_text(url), FILE_SCHEME) ? strlen(FILE_SCHEME) : 0;
    if (url[0] != '/') {
        return object_fail(call, STATUS_INVALID_ARGUMENT,
                           "an archive is an absolute path, file:///PATH or s3://BUCKET/PREFIX");
    }
    if (object_option_set(options->endpoint) || object_option_set(options->credentials_file) ||
        object_option_set(options->trust_file) || object_option_set(options->encryption)) {
        return object_fail(call, STATUS_INVALID_ARGUMENT,
                           "an archive in a directory has no endpoint, credentials, CA bundle or "
                           "server-side encryption");
    }
    *out = directory_store_new(url);
    return STATUS_OK;
}

enum status object_store_check_files(const struct object_store_options *options,
                                     struct object_call *call)
{
    struct s3_credentials credentials;
    bool s3 =
        object_option_set(options->url) && slice_starts_with(slice_text(options->url), S3_SCHEME);
    const char *error = object_option_set(options->credentials_file)
                            ? s3_credentials_read(options->credentials_file, &credentials)
                        : s3 && web_identity_is_wanted(options) ? web_identity_check()
                                                                : NULL;
    if (error != NULL) {
        return object_fail(call, STATUS_INVALID_ARGUMENT, "the S3 credentials: %s", error);
    }
    return object_option_set(options->trust_file) && access(options->trust_file, R_OK) != 0
               ? object_fail(call, STATUS_INVALID_ARGUMENT, "the S3 CA bundle cannot be read")
               : STATUS_OK;
}

enum status object_pause(struct object_call *call, uint64_t ms)
{
    while (ms > 0 && !object_canceled(call)) {
        uint64_t nap_ms = ms < NAP_MS ? ms : NAP_MS;
        nanosleep(&(struct timespec){.tv_nsec = (long)nap_ms * 1000 * 1000}, NULL);
        ms -= nap_ms;
    }
    return object_canceled(call) ? object_fail(call, STATUS_CANCELED, "canceled") : STATUS_OK;
}
