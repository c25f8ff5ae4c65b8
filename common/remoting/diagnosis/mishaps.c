#include "common/remoting/diagnosis/mishaps.h"

#include <stdlib.h>

static void forget_oldest(struct map *map)
{
    struct map_node *node = map_first(map);
    map_remove(map, node);
    free(CONTAINER_OF(node, struct mishap, node));
}

void mishaps_close(struct mishaps *mishaps)
{
    for (size_t kind = 0; kind < OBSERVATION_KINDS; kind++) {
        while (mishaps->kinds[kind].count > 0) {
            forget_oldest(&mishaps->kinds[kind]);
        }
        map_close(&mishaps->kinds[kind]);
    }
}

/* Records the client of an event. A client keeps its slot while it keeps repeating the mishap, so
 * that persistence is detected even with more clients than slots. */
static void note_client(struct mishap *mishap, struct host host, uint64_t now_ms,
                        uint64_t memory_ms)
{
    size_t place = mishap->client_count;
    for (size_t i = 0; i < mishap->client_count; i++) {
        if (now_ms - mishap->clients[i].last_ms > memory_ms) {
            place = i;
        } else if (host_equals(mishap->clients[i].host, host)) {
            uint64_t span_ms = now_ms - mishap->clients[i].first_ms;
            mishap->persisted_ms = span_ms > mishap->persisted_ms ? span_ms : mishap->persisted_ms;
            mishap->clients[i].last_ms = now_ms;
            return;
        }
    }
    if (place < OBSERVED_CLIENTS_MAX) {
        mishap->client_count += place == mishap->client_count;
        mishap->clients[place].host = host;
        mishap->clients[place].first_ms = mishap->clients[place].last_ms = now_ms;
    }
}

static uint64_t hash_of(const struct mishap_event *event)
{
    const uint64_t parts[] = {map_hash(slice_text(event->key)),
                              event->name.size == 0 ? 0 : map_hash(event->name),
                              event->detail.size == 0 ? 0 : map_hash(event->detail),
                              event->label == NULL ? 0 : map_hash(slice_text(event->label))};
    return map_hash(slice_of(parts, sizeof parts));
}

const struct mishap *mishaps_find(const struct mishaps *mishaps, const struct mishap_event *event)
{
    uint64_t hash = hash_of(event);
    struct map_node *node = map_find(&mishaps->kinds[event->kind], slice_of(&hash, sizeof hash));
    return node == NULL ? NULL : CONTAINER_OF(node, struct mishap, node);
}

void mishaps_forget(struct mishaps *mishaps, const struct mishap_event *event)
{
    struct map *map = &mishaps->kinds[event->kind];
    struct mishap *mishap = map->count == 0 ? NULL : (struct mishap *)mishaps_find(mishaps, event);
    if (mishap != NULL) {
        map_remove(map, &mishap->node);
        free(mishap);
    }
}

struct mishap *mishaps_note(struct mishaps *mishaps, const struct mishap_event *event,
                            uint64_t now_ms, uint64_t memory_ms)
{
    struct map *map = &mishaps->kinds[event->kind];
    struct mishap fresh = {.period_ms = now_ms, .first_ms = now_ms};
    if (!name_set(&fresh.name, event->name) || !name_set(&fresh.detail, event->detail)) {
        return NULL;
    }
    fresh.hash = hash_of(event);
    struct map_node *node = map_find(map, slice_of(&fresh.hash, sizeof fresh.hash));
    if (node != NULL) {
        map_remove(map, node);
    } else if (map->count == MISHAPS_PER_KIND_MAX) {
        forget_oldest(map);
    }
    struct mishap *mishap =
        node == NULL ? mem_alloc(sizeof *mishap) : CONTAINER_OF(node, struct mishap, node);
    if (node == NULL || now_ms - mishap->last_ms > memory_ms) {
        *mishap = fresh;
    }
    if (now_ms - mishap->period_ms > memory_ms) {
        mishap->earlier = mishap->count -= mishap->earlier;
        mishap->period_ms = now_ms;
    }
    mishap->event = *event;
    mishap->event.name = name_slice(&mishap->name);
    mishap->event.detail = name_slice(&mishap->detail);
    mishap->count++;
    mishap->last_ms = now_ms;
    note_client(mishap, event->client, now_ms, memory_ms);
    map_put(map, &mishap->node, slice_of(&mishap->hash, sizeof mishap->hash));
    return mishap;
}

bool mishap_begin(const struct mishap *mishap, struct observations *report, uint64_t since_ms)
{
    const struct mishap_event *event = &mishap->event;
    if (mishap->last_ms < since_ms ||
        !observation_begin(report, event->kind, event->key, event->name)) {
        return false;
    }
    if (event->detail.size > 0) {
        observation_put_list(report, event->detail_key, event->detail);
    }
    if (event->label != NULL) {
        observation_put_list(report, event->label_key, slice_text(event->label));
    }
    struct host hosts[OBSERVED_CLIENTS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < mishap->client_count; i++) {
        if (mishap->clients[i].last_ms >= since_ms) {
            hosts[count++] = mishap->clients[i].host;
        }
    }
    // If none of the recorded clients is recent, name the client of the latest event.
    observation_put_hosts(report, "clients", count > 0 ? hosts : &event->client,
                          count > 0 ? count : 1);
    json_member_int(&report->json, "count", (int64_t)mishap->count);
    return true;
}
