/* A restore can be repeated on a node that has already served from it. So a restored replica may
 * lack acknowledged entries of any later term, and begins cautious (replica_caution.c). */
#ifndef RAFT_GLUE_STATE_RESTORED_CAUTION_H
#define RAFT_GLUE_STATE_RESTORED_CAUTION_H

#include <stdint.h>

/* Added to the restore's term, it gives a caution_term (term_vote.h) above every term. Such
 * replicas elect a first leader among themselves. Alone, it says that the group has begun already.
 */
#define CAUTION_RESTORED (UINT64_C(1) << 62)

#endif
