/* The HMAC state of simulated processes, which lives in OpenSSL. */
#ifndef TESTS_SIM_OS_SIM_SIGNER_H
#define TESTS_SIM_OS_SIM_SIGNER_H

/* At the end of a seed: free what killed processes have left. */
void sim_signers_free(void);

#endif
