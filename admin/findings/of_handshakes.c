#include "admin/findings/of_handshakes.h"

#include "admin/findings/finding.h"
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

bool handshake_judge_expiry(const char *error, const char *address, const char *group,
                            json_t *findings)
{
    if (strstr(error, TLS_REJECTION_EXPIRED) == NULL) {
        return false;
    }
    finding_add(findings, FINDING_CERTIFICATE_EXPIRED, "certificate",
                json_pack("{s:[s], s:[s], s:[s*], s:b}", "hosts", address, "addresses", address,
                          "groups", group, "here", true));
    return true;
}
