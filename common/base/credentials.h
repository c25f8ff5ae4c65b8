/* A user name and its secret. Any thread. */
#ifndef COMMON_BASE_CREDENTIALS_H
#define COMMON_BASE_CREDENTIALS_H

#include "common/base/name.h"

/* Zeroed: anonymous. */
struct credentials {
    struct name access_key;
    struct name secret_key;
};

/* Returns NULL, or a static sentence that says what is wrong and quotes nothing. */
const char *credentials_set(struct credentials *out, struct slice access_key,
                            struct slice secret_key);

#endif
