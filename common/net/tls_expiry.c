#include "common/net/tls_expiry.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

enum { DEPTH_MAX = 8 }; /* CAs that have signed each other form a cycle. */

static uint64_t expiry_of(const X509 *certificate)
{
    if (certificate == NULL) {
        return 0;
    }
    struct tm end;
    time_t seconds = ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? timegm(&end) : 0;
    return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

uint64_t tls_expiry_of_pem(struct slice pem)
{
    uint64_t first_ms = 0;
    BIO *text = BIO_new_mem_buf(pem.data, (int)pem.size);
    for (X509 *next; text != NULL && (next = PEM_read_bio_X509(text, NULL, NULL, NULL)) != NULL;) {
        first_ms = tls_expiry_earlier(first_ms, expiry_of(next));
        X509_free(next);
    }
    BIO_free(text);
    ERR_clear_error();
    return first_ms;
}

/* The trusted issuer of `subject` that expires last, or NULL. Without a subject, any CA counts. */
static X509 *latest_issuer(SSL_CTX *context, X509 *subject)
{
    STACK_OF(X509_OBJECT) *trusted = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
    X509 *latest = NULL;
    for (int i = 0; i < sk_X509_OBJECT_num(trusted); i++) {
        X509 *issuer = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i));
        if (expiry_of(issuer) > expiry_of(latest) &&
            (subject == NULL || X509_check_issued(issuer, subject) == X509_V_OK)) {
            latest = issuer;
        }
    }
    return latest;
}

uint64_t tls_expiry_of_identity(SSL_CTX *context)
{
    STACK_OF(X509) *chain = NULL;
    X509 *top = SSL_CTX_get0_certificate(context);
    uint64_t first_ms = expiry_of(top);
    SSL_CTX_get0_chain_certs(context, (void *)&chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        top = sk_X509_value(chain, i);
        first_ms = tls_expiry_earlier(first_ms, expiry_of(top));
    }
    for (int depth = 0; depth < DEPTH_MAX && top != NULL && X509_self_signed(top, 0) != 1;
         depth++) {
        top = latest_issuer(context, top);
        first_ms = tls_expiry_earlier(first_ms, expiry_of(top));
    }
    ERR_clear_error();
    return first_ms;
}

uint64_t tls_expiry_of_trust(SSL_CTX *context)
{
    return expiry_of(latest_issuer(context, NULL));
}
