/* RocketMQ's request signatures: HMAC-SHA1 under the user's secret. Pure.
 *
 * A remoting signature covers the header values, sorted by field name, and the body. A gRPC
 * signature covers a timestamp. Neither covers the request code, so only TLS prevents replay. */
#ifndef COMMON_REMOTING_SECURITY_SIGNATURE_H
#define COMMON_REMOTING_SECURITY_SIGNATURE_H

#include "common/base/security/credentials.h"
#include "common/remoting/command.h"

#define FIELD_ACCESS_KEY "AccessKey"
#define FIELD_SIGNATURE "Signature"

enum { SIGNATURE_SIZE = 28 /* The length of a signature in Base64 characters. */ };

/* Keeps OpenSSL's state between requests. A zeroed signer is valid. One thread at a time. */
struct signer {
    struct evp_mac_ctx_st *mac;
    struct name secret; /* The key with which `mac` was last initialized. */
    struct buf text;
    char signature[SIGNATURE_SIZE + 1];
};

void signer_close(struct signer *signer);

/* Add the fields AccessKey and Signature to a complete request. They borrow from `credentials`, and
 * from `signer` until its next use. Does nothing if the credentials are empty, or if the request is
 * signed already or cannot hold two more fields. */
void command_sign(struct command *request, const struct credentials *credentials,
                  struct signer *signer);

/* Carry the gRPC metadata `authorization` and `x-mq-date-time` in three fields of a request, which
 * borrow from them. Adds nothing if they name no user. */
void command_add_grpc_credential(struct command *request, struct slice authorization,
                                 struct slice date_time);

/* Whether the request has a valid remoting or gRPC signature. Compares in constant time. */
bool command_verify(const struct command *request, const struct name *secret,
                    struct signer *signer);

#endif
