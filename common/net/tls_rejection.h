/* Names the certificate for which a TLS session failed. The texts reach clients' errors, where the
 * diagnosis recognizes them. */
#ifndef COMMON_NET_TLS_REJECTION_H
#define COMMON_NET_TLS_REJECTION_H

#include <openssl/types.h>

#define TLS_REJECTION "the TLS handshake failed: "
#define TLS_REJECTION_EXPIRED TLS_REJECTION "the peer's certificate or its CA has expired"
#define TLS_REJECTION_ISSUER                                                                       \
    TLS_REJECTION "the peer's certificate is not trusted: its issuer is neither sent with it nor " \
                  "a trusted CA"

/* Returns static text that begins with TLS_REJECTION; NULL if no certificate is to blame. For a
 * server, only the client's certificate counts. Call before the thread's OpenSSL errors are
 * cleared. */
const char *tls_rejection(const SSL *ssl);

#endif
