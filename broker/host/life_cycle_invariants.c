#include "broker/host/life_cycle_invariants.h"

#include "common/base/invariant.h"

static const char *while_open(const struct group_host *host)
{
    enum stopping state = host->stopping;
    bool closing = state >= CLOSING_NETWORK;
    INVARIANT(!host->thread.ended, "a replica ends only after it has stopped");
    INVARIANT(host->kv != NULL && host->machine != NULL && host->broker.machine == host->machine,
              "the store and the state machine last until the final checkpoint");
    INVARIANT((host->replica == NULL) == (state == CHECKPOINTING),
              "Raft runs until the final checkpoint begins");
    INVARIANT(host->broker.stopping == closing, "the core knows whether the replica is closing");
    INVARIANT(IMPLIES(!closing, host->registrar != NULL), "a serving replica has a registrar");
    INVARIANT(IMPLIES(!closing, host->stop_wanted == (state == TRANSFERRING)),
              "a serving replica is in TRANSFERRING exactly if it was told to stop");
    INVARIANT(IMPLIES(closing, host->stop_wanted || recovery_closes(host->recovery)),
              "a replica closes only to stop or to recover");
    INVARIANT(IMPLIES(state == CLOSING_NETWORK,
                      host->clients.count > 0 && host->clients.on_closed != NULL),
              "CLOSING_NETWORK ends with the last client connection");
    INVARIANT(IMPLIES(state == CHECKPOINTING, list_empty(&host->broker.proposer.proposed)),
              "every proposal ends before Raft has closed");
    return NULL;
}

const char *life_cycle_invariants(const struct group_host *host)
{
    enum stopping state = host->stopping;
    INVARIANT(IMPLIES(state == NOT_OPEN || state > CLOSING_NETWORK, host->clients.count == 0),
              "clients are connected only while Raft runs");
    INVARIANT(IMPLIES(state >= CLOSING_NETWORK && state != STOPPED,
                      host->peer_calls == NULL && host->broker_calls == NULL),
              "a closing replica calls no other broker, which would keep its loop alive");
    INVARIANT(IMPLIES(host->final_upload != NULL, host->stop_wanted && state >= CLOSING_REPLICA),
              "the final upload is planned only at a stop, after the last client");
    return life_cycle_is_open(host) ? while_open(host) : NULL;
}
