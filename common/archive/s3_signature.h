/* S3 credentials, and Amazon's Signature Version 4. libcurl's own signing is not used, because
 * version 7.88 signs queries and uploads wrongly. Any thread. */
#ifndef COMMON_ARCHIVE_S3_SIGNATURE_H
#define COMMON_ARCHIVE_S3_SIGNATURE_H

#include "common/archive/object_store.h"

enum { S3_KEY_SIZE = 256, S3_TOKEN_SIZE = 8192, S3_HASH_SIZE = 65 };

/* All values are printable ASCII without spaces. */
struct s3_credentials {
    char access_key[S3_KEY_SIZE];
    char secret_key[S3_KEY_SIZE];
    char token[S3_TOKEN_SIZE]; /* The session token; empty if there is none. */
};

/* False if a key is empty, or if a value is too long or not allowed in an HTTP header. */
bool s3_credentials_set(struct s3_credentials *out, struct slice access_key,
                        struct slice secret_key, struct slice token);
/* Takes one profile from text in the format of ~/.aws/credentials. Lines above the first section
 * belong to every profile. Returns NULL, or a static error message that reveals no input. */
const char *s3_credentials_parse(struct slice text, const char *profile,
                                 struct s3_credentials *out);
/* Reads the profile $AWS_PROFILE, or "default", from the file at `path`; without a path, reads the
 * environment. Blocks. Returns NULL, or a static error message. */
const char *s3_credentials_read(const char *path, struct s3_credentials *out);

/* Appends text with all but unreserved characters percent-encoded. */
void s3_encode(struct slice text, struct buf *out);
/* SHA-256 in hexadecimal, with a final NUL. */
void s3_hash(struct slice bytes, char out[S3_HASH_SIZE]);

struct s3_header {
    const char *name;  /* In lower case. */
    const char *value; /* NULL: the header is not sent. */
};

struct s3_signing {
    const char *method;
    const char *path;                /* URL-encoded. */
    const char *query;               /* URL-encoded, and sorted by parameter name. */
    const struct s3_header *headers; /* Sorted by name. */
    size_t header_count;
    const char *payload_hash;
    const char *time; /* YYYYMMDDTHHMMSSZ */
    const char *region;
};

/* Appends the value of the Authorization header. */
void s3_sign(const struct s3_credentials *credentials, const struct s3_signing *request,
             struct buf *out);

#endif
