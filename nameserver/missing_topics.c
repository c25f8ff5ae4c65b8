#include "nameserver/missing_topics.h"

#include "common/remoting/names.h"

enum {
    /* A topic is reported once a client has asked for this long. Tools, and a send that creates its
     * topic, ask only briefly. */
    PERSISTS_MS = 5000,
};

void deleted_topics_note(struct deleted_topics *deleted, struct slice topic)
{
    if (!deleted_topics_has(deleted, topic)) {
        deleted->hashes[deleted->count++ % DELETED_TOPICS_KEPT] = map_hash(topic);
    }
}

bool deleted_topics_has(const struct deleted_topics *deleted, struct slice topic)
{
    uint64_t hash = map_hash(topic);
    for (size_t i = 0; i < deleted->count && i < DELETED_TOPICS_KEPT; i++) {
        if (deleted->hashes[i] == hash) {
            return true;
        }
    }
    return false;
}

void missing_topics_note(struct mishaps *mishaps, struct slice topic, struct host client,
                         uint64_t now_ms)
{
    // Ignore system topics and retry topics, which clients ask for automatically.
    if (topic_name_valid(topic) && !topic_is_system(topic) && !slice_starts_with(topic, "%")) {
        const struct mishap_event event = {
            .kind = OBSERVED_TOPIC_MISSING, .key = "topic", .name = topic, .client = client};
        mishaps_note(mishaps, &event, now_ms, MISHAP_MEMORY_MS);
    }
}

void missing_topics_report(const struct mishaps *mishaps, uint64_t now_ms,
                           struct observations *report)
{
    uint64_t since_ms = now_ms > MISHAP_MEMORY_MS ? now_ms - MISHAP_MEMORY_MS : 0;
    MAP_FOREACH(node, &mishaps->kinds[OBSERVED_TOPIC_MISSING])
    {
        const struct mishap *mishap = CONTAINER_OF(node, struct mishap, node);
        if (mishap->persisted_ms >= PERSISTS_MS && mishap_begin(mishap, report, since_ms)) {
            observation_end(report);
        }
    }
    MAP_FOREACH(node, &mishaps->kinds[OBSERVED_CREDENTIALS_REJECTED])
    {
        if (mishap_begin(CONTAINER_OF(node, struct mishap, node), report, since_ms)) {
            observation_end(report);
        }
    }
}
