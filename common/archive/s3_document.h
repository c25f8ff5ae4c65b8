/* The XML of S3's responses: a page of a listing, issued credentials, or an error. Pure. */
#ifndef COMMON_ARCHIVE_S3_DOCUMENT_H
#define COMMON_ARCHIVE_S3_DOCUMENT_H

#include "common/base/buf.h"

struct s3_listed {
    size_t key_at; /* In `keys`, with a final NUL. */
    uint64_t size;
};

struct s3_document {
    bool listing; /* A whole ListBucketResult. */
    bool truncated;
    struct buf token; /* NextContinuationToken */
    struct buf keys;
    struct buf listed; /* Of struct s3_listed. */
    struct buf code;   /* Of an Error, as the next. */
    struct buf message;
    /* Of an AssumeRoleWithWebIdentityResponse. */
    struct buf access_key;
    struct buf secret_key;
    struct buf session_token;
    struct buf expiration;
};

/* Fills *document with what it understands, in memory of about the input's size. */
void s3_document_parse(struct slice xml, struct s3_document *document);
void s3_document_close(struct s3_document *document);

#endif
