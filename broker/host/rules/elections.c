#include "broker/host/rules/elections.h"

enum { INTENT_MS = 3000, WATCH_MS = 1000 };

static const char *const reason_names[] = {
    [ELECTION_STARTUP] = "startup",           [ELECTION_TIMEOUT] = "timeout",
    [ELECTION_DISCONNECTED] = "disconnected", [ELECTION_HANDOVER] = "handover",
    [ELECTION_SHUTDOWN] = "shutdown",         [ELECTION_DRAIN] = "drain",
    [ELECTION_DISK_HANGS] = "diskHangs",      [ELECTION_DISK_FULL] = "diskFull",
    [ELECTION_RECOVERY] = "recovery",         [ELECTION_REBALANCE] = "rebalance",
    [ELECTION_OPERATOR] = "operator",         [ELECTION_DISK_SLOW] = "diskSlow",
};

void elections_intend(struct elections *elections, enum election_reason reason,
                      const struct clock *clock)
{
    elections->intent = reason;
    elections->intent_until_ms = clock_monotonic_ms(clock) + INTENT_MS;
}

bool elections_interested(const struct elections *elections, const struct replica_state *state,
                          uint64_t now_ms)
{
    return state->term != elections->term || state->leader_id != elections->leader_id ||
           elections->leader_disconnected || now_ms < elections->watch_until_ms;
}

static bool disconnected(const struct replica_view *view, uint64_t id)
{
    for (size_t i = 0; i < view->member_count; i++) {
        if (view->members[i].id == id) {
            return !view->members[i].connected;
        }
    }
    return false;
}

static enum election_reason reason_of(const struct elections *elections,
                                      const struct replica_view *view, uint64_t self_id,
                                      uint64_t now_ms)
{
    if (elections->leader_id == 0) {
        return ELECTION_STARTUP;
    }
    if (elections->leader_id == self_id && now_ms < elections->intent_until_ms) {
        return elections->intent;
    }
    if (view->handover_term >= elections->term) {
        return ELECTION_HANDOVER;
    }
    return elections->leader_disconnected ? ELECTION_DISCONNECTED : ELECTION_TIMEOUT;
}

void elections_observe(struct elections *elections, const struct replica_view *view,
                       uint64_t self_id, const struct clock *clock)
{
    uint64_t now = clock_monotonic_ms(clock);
    struct election *last = &elections->recent[(elections->count - 1) % ELECTIONS_KEPT];
    // If the old leader disconnects just after a handover, record a shutdown: its own note of the
    // reason has ended with its process.
    if (now < elections->watch_until_ms && disconnected(view, last->previous_id)) {
        last->reason = ELECTION_SHUTDOWN;
    }
    elections->leader_disconnected |= disconnected(view, elections->leader_id);
    if (view->state.leader_id == 0) {
        return;
    }
    // Record an election, unless this replica has just started and found a leader in place.
    if (view->state.term != elections->term &&
        (elections->leader_id != 0 || view->state.leader_id == self_id)) {
        enum election_reason reason = reason_of(elections, view, self_id, now);
        elections->recent[elections->count++ % ELECTIONS_KEPT] = (struct election){
            .term = view->state.term,
            .leader_id = view->state.leader_id,
            .previous_id = elections->leader_id,
            .wall_ms = clock_wall_ms(clock),
            .reason = reason,
        };
        elections->intent_until_ms = 0;
        elections->watch_until_ms = reason == ELECTION_HANDOVER ? now + WATCH_MS : 0;
    }
    elections->term = view->state.term;
    elections->leader_id = view->state.leader_id;
    elections->leader_disconnected = false;
}

void elections_describe(const struct elections *elections, struct json_writer *json)
{
    json_key(json, "elections");
    json_begin(json, '[');
    for (uint64_t n = elections->count; n > 0 && n + ELECTIONS_KEPT > elections->count; n--) {
        const struct election *election = &elections->recent[(n - 1) % ELECTIONS_KEPT];
        json_begin(json, '{');
        json_member_int(json, "term", (int64_t)election->term);
        json_member_int(json, "leaderId", (int64_t)election->leader_id);
        json_member_int(json, "previousLeaderId", (int64_t)election->previous_id);
        json_member_int(json, "electedTime", (int64_t)election->wall_ms);
        json_member_text(json, "reason", slice_text(reason_names[election->reason]));
        json_end(json, '}');
    }
    json_end(json, ']');
}
