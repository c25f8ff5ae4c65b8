#include "broker/features/record/requests/sightings.h"

#include <stdlib.h>

void sightings_close(struct sightings *sightings)
{
    for (size_t i = 0; i < sightings->group_count; i++) {
        free(sightings->groups[i]);
    }
    sightings->group_count = 0;
}

static bool is_fresh(const struct sightings *sightings, uint64_t seen_ms)
{
    return seen_ms != 0 && sightings->now_ms < seen_ms + SILENCE_MS;
}

void sightings_advance(struct sightings *sightings, uint64_t now_ms)
{
    sightings->now_ms = now_ms;
    for (unsigned id = 1; id <= NODE_ID_MAX; id++) {
        node_set_put(&sightings->up, id, is_fresh(sightings, sightings->nodes[id].seen_ms));
    }
}

bool sightings_settled(const struct sightings *sightings)
{
    return sightings->now_ms >= sightings->began_ms + SILENCE_MS;
}

static struct group_sighting *find(const struct sightings *sightings, const struct name *name,
                                   int32_t number)
{
    for (size_t i = 0; i < sightings->group_count; i++) {
        struct group_sighting *sighting = sightings->groups[i];
        if (sighting->number == number &&
            slice_equals(name_slice(&sighting->name), name_slice(name))) {
            return sighting;
        }
    }
    return NULL;
}

struct group_sighting *sightings_group(const struct sightings *sightings,
                                       const struct topology_group *group)
{
    return find(sightings, &group->name, group->number);
}

bool sighting_is_fresh(const struct sightings *sightings, const struct group_sighting *sighting)
{
    return sighting != NULL && is_fresh(sightings, sighting->seen_ms);
}

struct group_sighting *sightings_group_up(const struct sightings *sightings,
                                          const struct topology_group *group)
{
    struct group_sighting *sighting = sightings_group(sightings, group);
    return sighting_is_fresh(sightings, sighting) ? sighting : NULL;
}

struct group_sighting *sightings_open_group(struct sightings *sightings, const struct name *name,
                                            int32_t number)
{
    struct group_sighting *sighting = find(sightings, name, number);
    if (sighting != NULL) {
        return sighting;
    }
    if (sightings->group_count < TOPOLOGY_GROUPS_MAX) {
        sighting = sightings->groups[sightings->group_count++] = mem_alloc(sizeof *sighting);
    }
    for (size_t i = 0; sighting == NULL && i < sightings->group_count; i++) {
        struct group_sighting *old = sightings->groups[i];
        sighting = old->writing || sighting_is_fresh(sightings, old) ? NULL : old;
    }
    if (sighting != NULL) {
        *sighting = (struct group_sighting){.name = *name, .number = number};
    }
    return sighting;
}

bool sightings_group_vanished(const struct sightings *sightings, const struct topology_group *group)
{
    bool vanished = group->number != METADATA_NUMBER && group->state != GROUP_RETIRED &&
                    node_set_count(&group->placed) == 0 && node_set_count(&group->replicas) > 0 &&
                    sightings_settled(sightings) && sightings_group_up(sightings, group) == NULL;
    NODE_SET_FOREACH(id, &group->replicas)
    {
        vanished = vanished && node_set_has(&sightings->up, id);
    }
    return vanished;
}

uint64_t step_timer_elapsed(struct step_timer *timer, uint64_t revision, uint64_t now_ms)
{
    if (timer->revision != revision) {
        *timer = (struct step_timer){revision, now_ms};
    }
    return now_ms - timer->since_ms;
}
