/* Credentials files: the lines accessKey=NAME and secretKey=SECRET, or YAML with those keys, as in
 * mqadmin's tools.yml. Any thread.
 *
 * Each function returns NULL, or an error message that reveals nothing of the content. The message
 * is valid until the same thread calls one of these functions again. */
#ifndef COMMON_REMOTING_SECURITY_CREDENTIALS_FILE_H
#define COMMON_REMOTING_SECURITY_CREDENTIALS_FILE_H

#include "common/base/security/credentials.h"

/* Parses the text of a credentials file. After `=`, a value may be quoted and has no escapes.
 * Pure. */
const char *credentials_parse(struct credentials *out, struct slice text);

/* Reads and parses a credentials file. An error message names the file. Blocks. */
const char *credentials_read(struct credentials *out, const char *path);

/* Gets credentials from the file `path` unless that is NULL, else from RAFTMQ_ACCESS_KEY and
 * RAFTMQ_SECRET_KEY, else from the file RAFTMQ_CREDENTIALS_FILE; else they are anonymous.
 * Blocks. */
const char *credentials_find(struct credentials *out, const char *path);

#endif
