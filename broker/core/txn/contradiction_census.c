#include "broker/core/txn/contradiction_census.h"

#include "broker/core/broker.h"
#include "broker/core/read/store_reads.h"
#include "broker/core/txn/txn_service.h"
#include "broker/machine/transactions/contradictions.h"
#include "common/remoting/diagnosis/observations.h"

#include <stdlib.h>

enum { PAGE_RECORDS = 256 };

static void clear_map(struct map *tallies)
{
    for (struct map_node *node; (node = map_first(tallies)) != NULL;) {
        map_remove(tallies, node);
        free(CONTAINER_OF(node, struct contradiction_tally, node));
    }
    map_close(tallies);
}

static void clear(struct contradiction_tallies *tallies)
{
    clear_map(&tallies->contradicted);
    clear_map(&tallies->unproven);
}

void contradiction_census_reset(struct contradiction_census *census)
{
    clear(&census->passes[0]);
    clear(&census->passes[1]);
    *census = (struct contradiction_census){.reading = census->reading};
}

static void add(struct contradiction_tallies *tallies, const struct outcome_record *record)
{
    struct map *map =
        record->outcome == OUTCOME_YIELDED ? &tallies->unproven : &tallies->contradicted;
    struct map_node *node = map_find(map, name_slice(&record->producer_group));
    if (node == NULL && map->count > OBSERVATIONS_PER_KIND_MAX) {
        return;
    }
    struct contradiction_tally *tally = node == NULL
                                            ? mem_zalloc(sizeof *tally)
                                            : CONTAINER_OF(node, struct contradiction_tally, node);
    if (node == NULL) {
        tally->group = record->producer_group;
        map_put(map, &tally->node, name_slice(&tally->group));
    }
    tally->count++;
    for (size_t i = 0; i < tally->topic_count; i++) {
        if (slice_equals(name_slice(&tally->topics[i]), name_slice(&record->topic))) {
            return;
        }
    }
    if (record->topic.size > 0 && tally->topic_count < TALLY_TOPICS_MAX) {
        tally->topics[tally->topic_count++] = record->topic;
    }
}

static uint64_t count_listed(const struct broker *broker)
{
    struct contradiction_counts counts = machine_contradiction_counts(broker->machine);
    return counts.open - counts.noted;
}

/* Continues the pass for up to *left records. It stops early at a row that is not in memory. */
static void count_page(struct broker *broker, uint32_t *left)
{
    struct contradiction_census *census = &broker->txn->census;
    struct outcome_record record;
    for (; *left > 0; --*left) {
        enum status status =
            machine_record_from(broker->machine, STAGE_LISTED, census->from, *left, &record);
        if (status == STATUS_NOT_FOUND) {
            census->growing ^= 1U;
            clear(&census->passes[census->growing]);
            census->from = 0;
            census->complete = true;
        }
        if (status != STATUS_OK) {
            return;
        }
        add(&census->passes[census->growing], &record);
        census->from = record.position + 1;
    }
}

static bool attempt_page(struct broker *broker, void *context)
{
    if (!broker->stopping) {
        count_page(broker, context);
    }
    broker->txn->census.reading = store_missed(broker);
    return !store_missed(broker);
}

void contradiction_census_tick(struct broker *broker)
{
    struct contradiction_census *census = &broker->txn->census;
    uint64_t listed = count_listed(broker);
    if (listed < PAGE_RECORDS || census->reading || !broker_leads(broker) ||
        (census->from == 0 && census->listed == listed && !census->wanted)) {
        return;
    }
    if (census->from == 0) {
        census->listed = listed;
        census->wanted = false;
    }
    uint32_t left = PAGE_RECORDS;
    store_attempt(broker, attempt_page, &left, sizeof left, 0);
}

const struct contradiction_tallies *contradiction_census_take(struct broker *broker, bool *complete)
{
    struct contradiction_census *census = &broker->txn->census;
    uint64_t listed = count_listed(broker);
    if (listed < PAGE_RECORDS) {
        contradiction_census_reset(census);
        count_page(broker, &(uint32_t){listed == 0 ? 0 : PAGE_RECORDS});
    }
    census->wanted = true; // A record may have replaced another.
    *complete = census->complete || listed == 0;
    return &census->passes[census->complete ? census->growing ^ 1U : census->growing];
}
