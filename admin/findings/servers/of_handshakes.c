#include "admin/findings/servers/of_handshakes.h"

#include "admin/findings/base/finding.h"
#include "common/net/tls_rejection.h"

#include <string.h>

bool handshake_was_rejected(const char *error)
{
    return strstr(error, TLS_REJECTION) != NULL;
}

const char *handshake_flag(const char *error, const char *kind)
{
    return handshake_was_rejected(error) ? "tls" : kind;
}

bool handshake_judge_certificate(const char *error, const char *address, const char *group,
                                 json_t *findings)
{
    bool expired = strstr(error, TLS_REJECTION_EXPIRED) != NULL;
    if (!expired && strstr(error, TLS_REJECTION_ISSUER) == NULL) {
        return false;
    }
    finding_add(findings, expired ? FINDING_CERTIFICATE_EXPIRED : FINDING_CERTIFICATE_UNTRUSTED,
                "certificate",
                json_pack("{s:[s], s:[s], s:[s*], s:b}", "hosts", address, "addresses", address,
                          "groups", group, "here", true));
    return true;
}
