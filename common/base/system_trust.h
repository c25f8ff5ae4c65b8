/* The host's CA bundle. OpenSSL and libcurl know only the path of the distribution that built them,
 * and the tarball takes them to others. Any thread. */
#ifndef COMMON_BASE_SYSTEM_TRUST_H
#define COMMON_BASE_SYSTEM_TRUST_H

/* The first of the distributions' PEM bundles that is readable below the directory `root`, which is
 * "" for this host. The result is static and does not include `root`; NULL if there is none. */
const char *system_trust_file(const char *root);

#endif
