/* Drives a replica's move through its phases. The target becomes a voter before the source leaves,
 * so the group is never weaker than before. A phase ends only on a report that was made after the
 * phase began. */
#include "broker/features/record/requests/driver_internal.h"
#include "broker/features/record/requests/placement.h"
#include "common/base/states.h"

#include <inttypes.h>
#include <stdio.h>

/* A move of the metadata group is canceled if its target node stays silent for this long. */
enum { TARGET_PATIENCE_MS = 30000 };

static const struct state_rule phases[] = {
    [MOVE_WAITING] = {"waiting", STATE_BIT(MOVE_CLEARING) | STATE_BIT(MOVE_HANDING)},
    [MOVE_CLEARING] = {"clearing", STATE_BIT(MOVE_COPYING)},
    [MOVE_COPYING] = {"copying", STATE_BIT(MOVE_HANDING) | STATE_BIT(MOVE_REVERTING)},
    [MOVE_HANDING] = {"handing over", STATE_BIT(MOVE_REMOVING) | STATE_BIT(MOVE_REVERTING)},
    [MOVE_REMOVING] = {"removing", 0},
    [MOVE_REVERTING] = {"reverting", 0},
};

/* Added to the clients' grace period, because a gRPC gateway learns of a handover only when its
 * node gets the new topology. */
enum { GATEWAY_LAG_MS = 2000 };

enum outcome { GOES_ON, ENDED };

struct moving {
    struct driving *driving;
    struct topology_move *move;
    struct topology_group *group;
    /* The operation that the move belongs to; NULL for a move of the metadata group. */
    struct topology_operation *operation;
    /* The group's latest report and timers; NULL if the group has not reported lately. */
    struct group_sighting *sighting;
    bool unwanted;
};

struct node_set report_members(const struct group_report *report)
{
    struct node_set members = report->voters;
    NODE_SET_FOREACH(id, &report->standbys)
    {
        node_set_put(&members, id, true);
    }
    return members;
}

const struct topology_move *driver_active_move(const struct topology *topology, int32_t group)
{
    for (size_t i = 0; i < topology->move_count; i++) {
        if (topology->moves[i].group == group && topology->moves[i].phase != MOVE_WAITING) {
            return &topology->moves[i];
        }
    }
    return NULL;
}

enum member_order driver_order(const struct topology *topology, const struct topology_group *group,
                               const struct group_report *report, uint64_t *member)
{
    const struct topology_move *move = driver_active_move(topology, group->number);
    struct node_set members = report_members(report);
    if (move == NULL || move->phase == MOVE_CLEARING || report->changing) {
        return ORDER_NONE;
    }
    *member = move->phase == MOVE_COPYING || move->phase == MOVE_REVERTING ? move->to : move->from;
    if (move->phase == MOVE_COPYING) {
        return node_set_has(&report->voters, *member) ? ORDER_NONE
               : node_set_has(&members, *member)      ? ORDER_PROMOTE
                                                      : ORDER_ADD;
    }
    if (report->leader == *member) {
        return ORDER_HAND_OVER;
    }
    return move->phase != MOVE_HANDING && node_set_has(&members, *member) ? ORDER_REMOVE
                                                                          : ORDER_NONE;
}

static enum outcome enter(struct moving *moving, enum move_phase phase)
{
    struct topology_move *move = moving->move;
    state_check(phases, move->phase, phase);
    if (phase == MOVE_HANDING || phase == MOVE_REMOVING) {
        const struct group_report *report = &moving->sighting->report;
        // The source starts to leave only on a current report that shows its replacement.
        ASSERT(move->phase == MOVE_WAITING || report->revision >= move->revision);
        ASSERT(move->to == 0 ||
               node_set_has(phase == MOVE_HANDING ? &report->voters : &report->well, move->to));
        ASSERT(phase == MOVE_HANDING || report->leader != move->from);
    }
    move->phase = phase;
    move->revision = moving->driving->revision;
    moving->driving->changed = true;
    return GOES_ON;
}

static enum outcome wait_for_node(struct moving *moving, unsigned id, const char *what)
{
    const struct sightings *sightings = moving->driving->sightings;
    const char *problem =
        node_set_has(&sightings->up, id) ? sightings->nodes[id].problem : "it is down";
    driver_wait(moving->driving, moving->move->operation, "node %u to %s %s%s%s", id, what,
                moving->group->name.text, problem[0] != '\0' ? ": " : "", problem);
    return GOES_ON;
}

static bool has_turn(const struct moving *moving)
{
    const struct topology *topology = moving->driving->topology;
    const struct topology_move *move = moving->move;
    size_t copies = 0;
    for (const struct topology_move *other = topology->moves;
         other < topology->moves + topology->move_count; other++) {
        bool copying = other->group != METADATA_NUMBER &&
                       (other->phase == MOVE_CLEARING || other->phase == MOVE_COPYING);
        copies += copying;
        if (other->group == move->group && (other < move || other->phase != MOVE_WAITING)) {
            return false;
        }
        if (copying && other->to == move->to && move->group != METADATA_NUMBER) {
            return false;
        }
    }
    return copies < COPIES_MAX || move->to == 0 || move->group == METADATA_NUMBER;
}

/* Whether a waiting move is still valid. Other operations, or their cancellation, may have changed
 * the group's replicas since it was planned. */
static bool still_fits(const struct moving *moving)
{
    const struct topology *topology = moving->driving->topology;
    const struct topology_move *move = moving->move;
    const struct node_set *replicas = &moving->group->replicas;
    bool may_weaken = moving->operation == NULL || moving->operation->force;
    return placement_move_fits(topology, replicas, move) &&
           (move->to == 0 || may_weaken ||
            placement_keeps_racks(topology, replicas, move->from, move->to));
}

static enum outcome start(struct moving *moving)
{
    struct topology_move *move = moving->move;
    struct node_set members = report_members(&moving->sighting->report);
    if (!has_turn(moving) || moving->sighting->report.changing ||
        !node_set_equals(&members, &moving->group->replicas)) {
        return GOES_ON;
    }
    if (!still_fits(moving)) {
        return ENDED;
    }
    if (move->to == 0) {
        return enter(moving, MOVE_HANDING);
    }
    if (!node_set_has(&moving->driving->sightings->up, move->to)) {
        return wait_for_node(moving, move->to, "take");
    }
    // Make the target delete any old data of the group first, because a former member may return
    // only with an empty directory.
    ASSERT(!node_set_has(&members, move->to));
    node_set_put(&moving->group->left, move->to, true);
    return enter(moving, MOVE_CLEARING);
}

static enum outcome clear(struct moving *moving)
{
    struct topology_move *move = moving->move;
    if (moving->driving->sightings->nodes[move->to].revision < move->revision) {
        return wait_for_node(moving, move->to, "prepare for");
    }
    node_set_put(&moving->group->left, move->to, false);
    node_set_put(&moving->group->replicas, move->to, true);
    node_set_put(&moving->group->placed, move->to, true);
    return enter(moving, MOVE_COPYING);
}

static enum outcome copy(struct moving *moving)
{
    const struct group_report *report = &moving->sighting->report;
    if (report->changing || !node_set_has(&report->voters, moving->move->to)) {
        return wait_for_node(moving, moving->move->to, "copy");
    }
    if (moving->move->from != 0) {
        return enter(moving, MOVE_HANDING);
    }
    driver_note_resize(moving->group, moving->operation, moving->move, report);
    return ENDED;
}

/* Waits until the source node has given up leadership, and then for the grace period, because
 * clients keep a former leader's address until they refresh their routes. */
static enum outcome hand_over(struct moving *moving)
{
    const struct sightings *sightings = moving->driving->sightings;
    const struct group_report *report = &moving->sighting->report;
    struct topology_move *move = moving->move;
    struct step_timer *timer = &moving->sighting->move_timer;
    uint64_t elapsed = step_timer_elapsed(timer, move->revision, sightings->now_ms);
    uint64_t grace_ms =
        moving->operation == NULL ? 0 : moving->operation->grace_ms + (uint64_t)GATEWAY_LAG_MS;
    bool dead = sightings_settled(sightings) && !node_set_has(&sightings->up, move->from) &&
                !node_set_has(&report->well, move->from);
    if (move->to != 0 && !node_set_has(&report->well, move->to)) {
        return moving->unwanted ? enter(moving, MOVE_REVERTING)
                                : wait_for_node(moving, move->to, "catch up with");
    }
    if (report->leader == move->from) {
        timer->since_ms = sightings->now_ms;
        return wait_for_node(moving, move->from, "hand over");
    }
    if (elapsed < grace_ms && !dead) {
        driver_wait(moving->driving, move->operation,
                    "clients of %s to leave node %u (%" PRIu64 " s)", moving->group->name.text,
                    move->from, (grace_ms - elapsed + 999) / 1000);
        return GOES_ON;
    }
    return enter(moving, MOVE_REMOVING);
}

static enum outcome release(struct moving *moving, unsigned id)
{
    const struct group_report *report = &moving->sighting->report;
    struct node_set members = report_members(report);
    if (report->changing || node_set_has(&members, id)) {
        driver_wait(moving->driving, moving->move->operation,
                    "%s to remove node %u, which needs a healthy majority without it",
                    moving->group->name.text, id);
        return GOES_ON;
    }
    // The node will delete its data, so the report that lacks it must not predate this phase.
    ASSERT(report->revision >= moving->move->revision);
    node_set_put(&moving->group->replicas, id, false);
    node_set_put(&moving->group->placed, id, false);
    node_set_put(&moving->group->left, id, true);
    driver_depart(moving->driving, moving->group, id, report);
    if (moving->move->phase == MOVE_REMOVING) {
        driver_note_resize(moving->group, moving->operation, moving->move, report);
    }
    return ENDED;
}

static bool is_unwanted(const struct moving *moving)
{
    const struct sightings *sightings = moving->driving->sightings;
    unsigned to = moving->move->to;
    if (to != 0 && moving->driving->topology->nodes[to].state != NODE_ACTIVE) {
        return true;
    }
    if (moving->operation != NULL) {
        return moving->operation->state == OPERATION_CANCELING;
    }
    uint64_t heard_ms =
        sightings->nodes[to].seen_ms != 0 ? sightings->nodes[to].seen_ms : sightings->began_ms;
    return to != 0 && sightings->now_ms > heard_ms + TARGET_PATIENCE_MS;
}

static enum outcome advance(struct moving *moving)
{
    const struct topology_move *move = moving->move;
    bool reversible =
        move->phase <= MOVE_CLEARING || (move->phase == MOVE_HANDING && move->to == 0);
    if (moving->group->state == GROUP_RETIRED || (moving->unwanted && reversible)) {
        return ENDED;
    }
    if (moving->unwanted && move->phase == MOVE_COPYING) {
        return enter(moving, MOVE_REVERTING);
    }
    if (moving->sighting == NULL) {
        driver_wait(moving->driving, move->operation, "a leader of %s", moving->group->name.text);
        return GOES_ON;
    }
    if (move->phase > MOVE_CLEARING && moving->sighting->report.revision < move->revision) {
        return GOES_ON;
    }
    switch (move->phase) {
    case MOVE_WAITING:
        return start(moving);
    case MOVE_CLEARING:
        return clear(moving);
    case MOVE_COPYING:
        return copy(moving);
    case MOVE_HANDING:
        return hand_over(moving);
    case MOVE_REMOVING:
        return release(moving, move->from);
    case MOVE_REVERTING:
        return release(moving, move->to);
    }
    UNREACHABLE();
}

/* Marks the operation as failed if its move has ended without moving the replica. A decommission
 * plans a new move instead, and a rebalance ignores a group that was retired. */
static void note_if_failed(const struct moving *moving)
{
    struct topology_operation *operation = moving->operation;
    const struct topology_move *move = moving->move;
    const struct topology_group *group = moving->group;
    bool retired = group->state == GROUP_RETIRED;
    bool moved = (move->to == 0 || node_set_has(&group->replicas, move->to)) &&
                 !node_set_has(&group->replicas, move->from);
    if (moved || operation == NULL || operation->state != OPERATION_RUNNING ||
        operation->failure[0] != '\0' || operation->kind == KIND_DECOMMISSION ||
        (retired && operation->kind == KIND_REBALANCE)) {
        return;
    }
    if (moving->unwanted || move->phase == MOVE_REVERTING) {
        snprintf(operation->failure, FAILURE_SIZE, "%s did not move: node %u was decommissioned",
                 group->name.text, move->to);
    } else {
        snprintf(operation->failure, FAILURE_SIZE, "%s did not move: %s", group->name.text,
                 retired ? "it was retired" : "its replicas or their racks changed after the plan");
    }
}

void driver_advance_moves(struct driving *driving)
{
    struct topology *topology = driving->topology;
    for (size_t i = 0; i < topology->move_count;) {
        struct topology_move *move = &topology->moves[i];
        struct moving moving = {
            .driving = driving,
            .move = move,
            .group = topology_group_numbered(topology, move->group),
            .operation = topology_operation(topology, move->operation),
        };
        moving.sighting = sightings_group_up(driving->sightings, moving.group);
        moving.unwanted = is_unwanted(&moving);
        if (advance(&moving) == GOES_ON) {
            i++;
            continue;
        }
        note_if_failed(&moving);
        memmove(move, move + 1, (--topology->move_count - i) * sizeof *move);
        driving->changed = true;
    }
}
