#include "common/base/security/credentials.h"

const char *credentials_set(struct credentials *out, struct slice access_key,
                            struct slice secret_key)
{
    bool valid = access_key.size > 0 && secret_key.size > 0 &&
                 name_set(&out->access_key, access_key) && name_set(&out->secret_key, secret_key);
    return valid ? NULL : "both an access key and a secret key of 1 to 255 bytes are required";
}
