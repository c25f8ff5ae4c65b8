/* Finds the host's CA bundle. OpenSSL and libcurl know only the path used by the distribution that
 * built them, but the tarball runs them on other distributions. Any thread. */
#ifndef COMMON_BASE_SECURITY_SYSTEM_TRUST_H
#define COMMON_BASE_SECURITY_SYSTEM_TRUST_H

/* The first of the distributions' PEM bundles that is readable below the directory `root`, which is
 * "" for this host. The result is static and does not include `root`; NULL if there is none. */
const char *system_trust_file(const char *root);

#endif
