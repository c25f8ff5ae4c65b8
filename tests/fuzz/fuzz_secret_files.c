/* Credentials files and cluster key files. Neither yields an empty secret. */
#include "common/net/cluster_key.h"
#include "common/remoting/security/credentials_file.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct credentials credentials;
    struct cluster_keys keys;
    ASSERT(credentials_parse(&credentials, slice_of(data, size)) != NULL ||
           credentials.secret_key.size > 0);
    ASSERT(cluster_keys_parse(&keys, slice_of(data, size)) != NULL ||
           (keys.count > 0 && size >= 2 * keys.count * CLUSTER_KEY_SIZE));
    return 0;
}
