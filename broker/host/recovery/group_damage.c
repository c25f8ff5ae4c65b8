/* A replica whose log or store is damaged closes: the log for a copy, the store to be built again.
 *
 * Its damage is one thing, a group that stands still for it would be another: as long as the group
 * cannot spare it, it goes on as it is, and leaves leading to others (group_fitness.c). */
#include "broker/host/group_internal.h"

enum {
    TRANSFER_WAIT_MS = 2000,
    WAIT_TOLD_MS = 3000, /* What only waits for an election is not worth a line. */
};

static void tell_waiting(struct group_host *host, uint64_t now)
{
    if (host->offline_wait.since_ms == 0) {
        host->offline_wait.since_ms = now;
    } else if (!host->offline_wait.told && now >= host->offline_wait.since_ms + WAIT_TOLD_MS) {
        host->offline_wait.told = true;
        log_warn(&host->log, "recovery waits until two other voters are up and all have caught up",
                 "bring them back, replace those that will not come back, or add a member");
    }
}

static void on_handed_over(void *context, enum status status)
{
    (void)context;
    (void)status; // Looked at by who leads then.
}

/* It hands over first, if that works at once, and asks the next leader like any other. */
static bool leader_may_close(struct group_host *host, uint64_t now)
{
    if (!spare_let_go(&host->broker, host->settings->node_id)) {
        host->offline_wait.hand_over_ms = 0;
        return false;
    }
    if (host->offline_wait.hand_over_ms == 0) {
        host->offline_wait.hand_over_ms = now;
        group_transfer(host, 0, on_handed_over, NULL);
    }
    return now >= host->offline_wait.hand_over_ms + TRANSFER_WAIT_MS;
}

void group_look_at_damage(struct group_host *host, uint64_t now)
{
    if (host->recovery != RECOVERY_STORE_CORRUPT && host->recovery != RECOVERY_LOG_CORRUPT) {
        return;
    }
    bool spared = broker_leads(&host->broker) ? leader_may_close(host, now) //
                                              : spare_ask(&host->broker);
    if (!spared) {
        tell_waiting(host, now);
        return;
    }
    // Not before: a restart would begin without it, whether the group can spare us or not.
    if (host->recovery == RECOVERY_STORE_CORRUPT) {
        kv_set_replaceable(host->kv);
        kv_give_up(host->kv);
    }
    recovery_move(&host->recovery, host->recovery == RECOVERY_LOG_CORRUPT ? RECOVERY_REPLACE
                                                                          : RECOVERY_REBUILD_STORE);
}
