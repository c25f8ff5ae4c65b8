/* Finds the silent servers of a cluster by asking all of them at once. A command that then asks
 * them in turn waits for one timeout, instead of one for each request to a silent host. The result
 * is never renewed, so it suits one reading of the cluster, and no command that waits for a change.
 */
#ifndef ADMIN_CLUSTER_REQUESTS_ROLL_CALL_H
#define ADMIN_CLUSTER_REQUESTS_ROLL_CALL_H

#include "admin/cli.h"
#include "client/include/raftmq.h"

/* Asks the nameservers and their replicas, and blocks until each has responded or timed out.
 * Reports nothing. The result is meant for cli->roll, and the caller frees it with free(). */
struct roll_call *roll_call_take(const struct cli *cli);

/* The error of the server at `address` if it was silent, borrowed; or else NULL. `roll` may be
 * NULL, and `address` is as for cli_call(). */
const struct raftmq_error *roll_call_silence(const struct roll_call *roll, const char *address);

/* Whether that server closed the connection instead of responding. `roll` may be NULL. */
bool roll_call_dropped(const struct roll_call *roll, const char *address);

/* `roll` may be NULL. */
bool roll_call_has_silent_replica(const struct roll_call *roll);

#endif
