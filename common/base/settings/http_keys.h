/* The HTTP settings that brokers and nameservers share. common/http/server.h reads them. */
#ifndef COMMON_BASE_SETTINGS_HTTP_KEYS_H
#define COMMON_BASE_SETTINGS_HTTP_KEYS_H

#include "common/base/config.h"

/* clang-format off */
#define HTTP_KEYS                                                                                  \
    {"httpPort", CONFIG_INTEGER, "0", 0, 65535,                                                    \
     "Port for metrics, health checks and, on a broker, the console. 0: off."},                    \
    {"httpListenAddress", CONFIG_TEXT, "", 0, 0,                                                   \
     "Host to bind for HTTP. Empty: the same as for clients."},                                    \
    {"httpTlsCertPath", CONFIG_TEXT, "", 0, 0,                                                     \
     "Certificate chain, PEM. If set, httpPort serves only HTTPS."},                               \
    {"httpTlsKeyPath", CONFIG_TEXT, "", 0, 0, "Unencrypted key for httpTlsCertPath, PEM."}
/* clang-format on */

#endif
