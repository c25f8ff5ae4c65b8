/* Parses the XML of S3's responses: a page of a listing, issued credentials, or an error. Pure. */
#ifndef COMMON_ARCHIVE_S3_DOCUMENT_H
#define COMMON_ARCHIVE_S3_DOCUMENT_H

#include "common/base/buf.h"

struct s3_listed {
    size_t key_at; /* The offset of the NUL-terminated key in s3_document.keys. */
    uint64_t size;
};

struct s3_document {
    bool listing; /* The XML is a complete ListBucketResult. */
    bool truncated;
    struct buf token; /* NextContinuationToken */
    struct buf keys;
    struct buf listed; /* An array of struct s3_listed. */
    struct buf code;   /* `code` and `message` come from an Error element. */
    struct buf message;
    /* The credentials from an AssumeRoleWithWebIdentityResponse. */
    struct buf access_key;
    struct buf secret_key;
    struct buf session_token;
    struct buf expiration;
};

/* Fills *document with the elements that it knows, using about as much memory as the input. */
void s3_document_parse(struct slice xml, struct s3_document *document);
void s3_document_close(struct s3_document *document);

#endif
