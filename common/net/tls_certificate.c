#include "common/net/tls_certificate.h"

#include "common/base/check.h"

#include <openssl/ec.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

enum { DAY_S = 24 * 3600, DAYS = 3650 };

/* What fails here is out of memory or of entropy. */
void tls_certificate_make(EVP_PKEY **key, X509 **certificate)
{
    unsigned char number[8];
    EVP_PKEY *pair = EVP_EC_gen("P-256");
    X509 *made = X509_new();
    ASSERT(pair != NULL && made != NULL);
    ASSERT(RAND_bytes(number, sizeof number) == 1);
    uint64_t serial = 1; // Browsers and Java keep certificates apart by issuer and this.
    for (size_t i = 0; i < sizeof number; i++) {
        serial = serial << 8 | number[i];
    }
    X509_NAME *name = X509_get_subject_name(made);
    ASSERT(X509_set_version(made, X509_VERSION_3) == 1);
    ASSERT(ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial >> 1) == 1);
    // From yesterday on: not every client's clock is right.
    ASSERT(X509_gmtime_adj(X509_getm_notBefore(made), -DAY_S) != NULL);
    ASSERT(X509_time_adj_ex(X509_getm_notAfter(made), DAYS, 0, NULL) != NULL);
    ASSERT(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const unsigned char *)"raftmq", -1,
                                      -1, 0) == 1);
    ASSERT(X509_set_issuer_name(made, name) == 1);
    ASSERT(X509_set_pubkey(made, pair) == 1);
    // The C++ gRPC SDK checks the name, although it does not check the issuer.
    X509_EXTENSION *names =
        X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1,IP:::1");
    ASSERT(names != NULL && X509_add_ext(made, names, -1) == 1);
    X509_EXTENSION_free(names);
    ASSERT(X509_sign(made, pair, EVP_sha256()) > 0);
    *key = pair;
    *certificate = made;
}
