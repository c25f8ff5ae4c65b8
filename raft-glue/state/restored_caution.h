/* A restore can be repeated on a node that has already served from it. A restored replica may
 * therefore lack acknowledged entries of any later term, and starts out voting cautiously
 * (replica_caution.c). */
#ifndef RAFT_GLUE_STATE_RESTORED_CAUTION_H
#define RAFT_GLUE_STATE_RESTORED_CAUTION_H

#include <stdint.h>

/* Added to the restore's term, this gives a caution_term (term_vote.h) above every real term; such
 * replicas elect a first leader among themselves. With nothing added, it says that the restored
 * group has already begun to run. */
#define CAUTION_RESTORED (UINT64_C(1) << 62)

#endif
