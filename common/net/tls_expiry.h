/* When certificates expire, in milliseconds since the epoch; 0 if there is none. Any thread. */
#ifndef COMMON_NET_TLS_EXPIRY_H
#define COMMON_NET_TLS_EXPIRY_H

#include "common/base/buf.h"

#include <openssl/types.h>

static inline uint64_t tls_expiry_earlier(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* The first expiry among the certificates in a PEM text. */
uint64_t tls_expiry_of_pem(struct slice pem);

/* The first expiry among the context's own chain and the trusted CAs that issued it. */
uint64_t tls_expiry_of_identity(SSL_CTX *context);

/* When the last trusted CA expires. An earlier one may be unused, as after a rotation. */
uint64_t tls_expiry_of_trust(SSL_CTX *context);

#endif
