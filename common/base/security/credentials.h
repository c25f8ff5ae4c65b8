/* A user name and its secret. Any thread. */
#ifndef COMMON_BASE_SECURITY_CREDENTIALS_H
#define COMMON_BASE_SECURITY_CREDENTIALS_H

#include "common/base/name.h"

/* Zeroed credentials mean an anonymous user. */
struct credentials {
    struct name access_key;
    struct name secret_key;
};

/* Returns NULL, or a static error message that reveals neither key. */
const char *credentials_set(struct credentials *out, struct slice access_key,
                            struct slice secret_key);

#endif
