#include "common/base/security/system_trust.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static const char *const BUNDLES[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Alpine, Arch */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Red Hat, Amazon Linux */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",
};

const char *system_trust_file(const char *root)
{
    for (size_t i = 0; i < sizeof BUNDLES / sizeof *BUNDLES; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s%s", root, BUNDLES[i]);
        if (access(path, R_OK) == 0) {
            return BUNDLES[i];
        }
    }
    return NULL;
}
