#include "common/remoting/cluster/topology.h"

bool node_set_has(const struct node_set *set, uint64_t id)
{
    return id <= NODE_ID_MAX && (set->bits[id / 64] >> (id % 64) & 1) != 0;
}

void node_set_put(struct node_set *set, uint64_t id, bool member)
{
    ASSERT(id > 0 && id <= NODE_ID_MAX);
    uint64_t bit = UINT64_C(1) << (id % 64);
    set->bits[id / 64] = member ? set->bits[id / 64] | bit : set->bits[id / 64] & ~bit;
}

unsigned node_set_count(const struct node_set *set)
{
    unsigned count = 0;
    for (size_t i = 0; i < sizeof set->bits / sizeof set->bits[0]; i++) {
        count += (unsigned)__builtin_popcountll(set->bits[i]);
    }
    return count;
}

bool node_set_equals(const struct node_set *a, const struct node_set *b)
{
    return memcmp(a->bits, b->bits, sizeof a->bits) == 0;
}

unsigned node_set_next(const struct node_set *set, unsigned after)
{
    for (unsigned id = after + 1; id <= NODE_ID_MAX; id = (id / 64 + 1) * 64) {
        uint64_t rest = set->bits[id / 64] >> (id % 64);
        if (rest != 0) {
            return id + (unsigned)__builtin_ctzll(rest);
        }
    }
    return 0;
}

struct topology *topology_copy(const struct topology *source)
{
    struct topology *copy = mem_zalloc(sizeof *copy);
    if (source != NULL) {
        memcpy(copy, source, offsetof(struct topology, groups));
        memcpy(copy->groups, source->groups, source->group_count * sizeof copy->groups[0]);
        copy->operation_count = source->operation_count;
        memcpy(copy->operations, source->operations, sizeof copy->operations);
        copy->move_count = source->move_count;
        memcpy(copy->moves, source->moves, source->move_count * sizeof copy->moves[0]);
        copy->departure_count = source->departure_count;
        memcpy(copy->departures, source->departures,
               source->departure_count * sizeof copy->departures[0]);
    }
    return copy;
}

static void *unconst(const void *pointer)
{
    union {
        const void *given;
        void *result;
    } both = {.given = pointer};
    return both.result;
}

struct topology_group *topology_group_named(const struct topology *topology, struct slice name)
{
    for (size_t i = 0; i < topology->group_count; i++) {
        if (slice_equals(name_slice(&topology->groups[i].name), name)) {
            return unconst(&topology->groups[i]);
        }
    }
    return NULL;
}

struct topology_group *topology_group_numbered(const struct topology *topology, int32_t number)
{
    for (size_t i = 0; i < topology->group_count; i++) {
        if (topology->groups[i].number == number) {
            return unconst(&topology->groups[i]);
        }
    }
    return NULL;
}

struct topology_operation *topology_operation(const struct topology *topology, uint32_t id)
{
    for (size_t i = 0; i < topology->operation_count; i++) {
        if (topology->operations[i].id == id) {
            return unconst(&topology->operations[i]);
        }
    }
    return NULL;
}

struct topology_departure *topology_departure(const struct topology *topology, int32_t group,
                                              uint64_t node)
{
    for (size_t i = 0; i < topology->departure_count; i++) {
        if (topology->departures[i].group == group && topology->departures[i].node == node) {
            return unconst(&topology->departures[i]);
        }
    }
    return NULL;
}

struct topology_group *topology_add_group(struct topology *topology, struct slice name,
                                          int32_t number)
{
    struct topology_group group = {.number = number};
    if (topology->group_count == TOPOLOGY_GROUPS_MAX || name.size == 0 ||
        number < METADATA_NUMBER || !name_set(&group.name, name) ||
        topology_group_named(topology, name) != NULL ||
        topology_group_numbered(topology, number) != NULL) {
        return NULL;
    }
    size_t at = topology->group_count++;
    for (; at > 0 && topology->groups[at - 1].number > number; at--) {
        topology->groups[at] = topology->groups[at - 1];
    }
    topology->groups[at] = group;
    return &topology->groups[at];
}

struct host topology_address(const struct topology *topology, int32_t number, struct host node)
{
    int64_t port = node.port + (number == METADATA_NUMBER ? (int64_t)topology->metadata_offset
                                                          : (int64_t)number * topology->port_step);
    node.port = node.port != 0 && port > 0 && port <= UINT16_MAX ? (uint32_t)port : 0;
    return node;
}

bool topology_member_leaves(const struct topology *topology, int32_t number, uint64_t id)
{
    for (size_t i = 0; topology != NULL && i < topology->move_count; i++) {
        const struct topology_move *move = &topology->moves[i];
        if (move->group == number && move->phase >= MOVE_HANDING) {
            return id == (move->phase == MOVE_REVERTING ? move->to : move->from);
        }
    }
    return false;
}

bool group_state_is_listed(enum group_state state)
{
    return state == GROUP_ACTIVE || state == GROUP_CLOSING || state == GROUP_DRAINING;
}

bool rack_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        bool letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        if (!letter && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.') {
            return false;
        }
    }
    return name.size < RACK_SIZE;
}

bool topology_has_others(const struct topology *topology, uint64_t node)
{
    bool others = false;
    for (size_t i = 0; i < topology->group_count; i++) {
        const struct node_set *replicas = &topology->groups[i].replicas;
        others |= node_set_count(replicas) > (node_set_has(replicas, node) ? 1 : 0);
    }
    return others;
}
