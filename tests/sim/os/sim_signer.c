/* OpenSSL does not allocate through the simulator, so the signer of a killed process would leak. */
#include "tests/sim/os/sim_signer.h"

#include "common/base/buf.h"
#include "tests/sim/os/sim_memory.h"

#include <openssl/evp.h>
#include <stdlib.h>

EVP_MAC_CTX *__real_EVP_MAC_CTX_new(EVP_MAC *mac);
EVP_MAC_CTX *__wrap_EVP_MAC_CTX_new(EVP_MAC *mac);
void __real_EVP_MAC_CTX_free(EVP_MAC_CTX *context);
void __wrap_EVP_MAC_CTX_free(EVP_MAC_CTX *context);

static EVP_MAC_CTX **contexts;
static size_t count;

EVP_MAC_CTX *__wrap_EVP_MAC_CTX_new(EVP_MAC *mac)
{
    struct sim_owner *owner = sim_memory_use(NULL);
    contexts = mem_realloc(contexts, (count + 1) * sizeof(EVP_MAC_CTX *));
    sim_memory_use(owner);
    return contexts[count++] = __real_EVP_MAC_CTX_new(mac);
}

void __wrap_EVP_MAC_CTX_free(EVP_MAC_CTX *context)
{
    for (size_t i = 0; i < count; i++) {
        if (contexts[i] == context) {
            contexts[i] = contexts[--count];
            break;
        }
    }
    __real_EVP_MAC_CTX_free(context);
}

void sim_signers_free(void)
{
    while (count > 0) {
        __real_EVP_MAC_CTX_free(contexts[--count]);
    }
    free(contexts);
    contexts = NULL;
}
