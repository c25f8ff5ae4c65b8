#include "broker/host/rules/holding.h"

enum {
    /* Candidates of one rank get different priorities, so that they do not take over at once. */
    SPREAD = 7,
    STEP = 8,
    RANK_DRAINED = 2,
    RANK_PARTIAL = 80,
    RANK_HEALTHY = 160,
    BONUS_LEADER = SPREAD * STEP,
    BONUS_HOLDER = BONUS_LEADER + STEP,
};

static enum holding_state next_state(const struct holding *holding,
                                     const struct holding_facts *facts, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - holding->since_ms;
    bool leaves = facts->drained || (facts->leader_term != 0 && now_ms >= holding->move_due_ms);
    if (!facts->held) {
        return HOLDING_FREE;
    }
    switch (holding->state) {
    case HOLDING_FREE:
    case HOLDING_KEPT:
        return facts->serving == 0 || facts->drained ? HOLDING_KEPT : HOLDING_OFFERED;
    case HOLDING_OFFERED:
    case HOLDING_LEAVING:
        if (facts->serving == 0) {
            return HOLDING_CLOSING;
        }
        if (!leaves) {
            return HOLDING_OFFERED;
        }
        return holding->state == HOLDING_LEAVING && age_ms >= facts->move_delay_ms
                   ? HOLDING_CLOSING
                   : HOLDING_LEAVING;
    case HOLDING_CLOSING:
        return age_ms >=
                       (facts->busy && facts->serving > 0 ? HOLDING_CLOSE_MAX_MS : HOLDING_CLOSE_MS)
                   ? HOLDING_YIELDED
                   : HOLDING_CLOSING;
    case HOLDING_YIELDED:
        break;
    }
    return age_ms >= HOLDING_YIELD_MAX_MS ? HOLDING_KEPT : HOLDING_YIELDED;
}

void holding_step(struct holding *holding, const struct holding_facts *facts, uint64_t now_ms)
{
    if (facts->leader_term != holding->leader_term) {
        holding->leader_term = facts->leader_term;
        holding->move_due_ms = now_ms + HOLDING_SETTLE_MS;
    }
    enum holding_state next = next_state(holding, facts, now_ms);
    if (next == holding->state) {
        return;
    }
    if (holding->state == HOLDING_FREE) {
        holding->held_ms = now_ms;
        if (holding->move_due_ms < now_ms + HOLDING_SETTLE_MS) {
            holding->move_due_ms = now_ms + HOLDING_SETTLE_MS;
        }
    }
    // The leader's host may run no keepalived. The others must not pass the address around for
    // ever.
    if (holding->state == HOLDING_LEAVING && next == HOLDING_CLOSING) {
        holding->move_due_ms = now_ms + HOLDING_RETRY_MS;
    }
    holding->state = next;
    holding->since_ms = now_ms;
}

uint8_t holding_priority(const struct holding *holding, const struct holding_facts *facts,
                         uint64_t now_ms)
{
    unsigned rank = facts->failing > 0 ? RANK_PARTIAL : RANK_HEALTHY;
    switch (holding->state) {
    case HOLDING_FREE:
        rank = facts->drained ? RANK_DRAINED : facts->absent > 0 ? RANK_PARTIAL : rank;
        rank += facts->leads ? BONUS_LEADER : (unsigned)(facts->node_id % SPREAD) * STEP;
        return facts->serving > 0 ? (uint8_t)rank : 0;
    case HOLDING_KEPT:
        return facts->serving > 0 ? RANK_DRAINED + BONUS_HOLDER : 0;
    case HOLDING_YIELDED:
        if (now_ms - holding->since_ms >= HOLDING_RESET_MS) {
            return 0;
        }
        break;
    case HOLDING_OFFERED:
    case HOLDING_LEAVING:
    case HOLDING_CLOSING:
        break;
    }
    // A host that missed a few adverts takes the address too. The one with the clients must win.
    bool senior = now_ms - holding->held_ms >= HOLDING_SETTLE_MS;
    return (uint8_t)(rank + BONUS_HOLDER + (senior ? STEP : 0));
}

const char *holding_state_name(enum holding_state state)
{
    static const char *const names[] = {
        [HOLDING_FREE] = "free",       [HOLDING_OFFERED] = "held",    [HOLDING_LEAVING] = "leaving",
        [HOLDING_CLOSING] = "closing", [HOLDING_YIELDED] = "yielded", [HOLDING_KEPT] = "kept",
    };
    return names[state];
}
