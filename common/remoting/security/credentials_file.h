/* Credentials files: the lines accessKey=NAME and secretKey=SECRET, or YAML with those keys, as in
 * mqadmin's tools.yml. Any thread.
 *
 * Each function returns NULL, or a sentence that says what is wrong and quotes nothing of the
 * content. It is valid until the same thread calls one of them again. */
#ifndef COMMON_REMOTING_SECURITY_CREDENTIALS_FILE_H
#define COMMON_REMOTING_SECURITY_CREDENTIALS_FILE_H

#include "common/base/credentials.h"

/* After `=`, a value may be quoted and has no escapes. Pure. */
const char *credentials_parse(struct credentials *out, struct slice text);

/* The same from a file, which an error names. Blocks. */
const char *credentials_read(struct credentials *out, const char *path);

/* From `path` unless it is NULL, else from RAFTMQ_ACCESS_KEY and RAFTMQ_SECRET_KEY, else from the
 * file RAFTMQ_CREDENTIALS_FILE, else anonymous. Blocks. */
const char *credentials_find(struct credentials *out, const char *path);

#endif
