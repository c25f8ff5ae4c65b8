#include "broker/core/txn/commit_probe.h"

#include "broker/core/read/read_service.h"
#include "broker/core/read/reader.h"
#include "broker/machine/transactions/claims.h"
#include "broker/machine/transactions/topic_birth.h"

#include <stdlib.h>

struct commit_probe {
    struct commit_question question;
    commit_probe_cb *done; /* NULL if the caller has abandoned the search. */
    struct key_job job;
    uint32_t next; /* The index of the next commit to compare, among those that `job` has found. */
    uint32_t compared; /* How many of the commits found have turned out to be other messages. */
};

void commit_probe_abandon(struct commit_probe *probe)
{
    if (probe != NULL) {
        probe->done = NULL;
    }
}

static void finish(struct broker *broker, struct commit_probe *probe, enum claim_verdict verdict)
{
    if (probe->done != NULL) {
        probe->done(broker, verdict);
    }
    free(probe);
}

static bool may_go_on(const struct broker *broker, const struct commit_probe *probe)
{
    return probe->done != NULL && !broker->stopping &&
           machine_identity_rule(broker->machine)->id == probe->question.own_rule;
}

static enum status search(struct broker *broker, struct commit_probe *probe, const uint8_t *key,
                          struct key_search bounds, key_job_cb *done)
{
    bounds.deleted_topic_too = true;
    probe->job = (struct key_job){.search = bounds, .done = done};
    enum status status =
        key_searches_start(&broker->reads->key_searches, name_slice(&probe->question.topic),
                           slice_of(key, TRANSACTION_IDENTITY_SIZE), &probe->job);
    if (status == STATUS_OK) {
        broker->ports->turn_again(broker->ports->context);
    }
    return status;
}

static void finish_with_twin(struct broker *broker, struct commit_probe *probe, uint32_t index)
{
    const struct commit_question *question = &probe->question;
    bool predates = question->variant.rule != RULE_NONE &&
                    probe->job.search.entries[index].store_time_ms <
                        machine_topic_birth(broker->machine, name_slice(&question->topic)).time_ms;
    finish(broker, probe, predates ? VERDICT_UNPROVEN : VERDICT_TAKEN);
}

static void on_read(struct broker *broker, void *context, enum status status, uint8_t *data,
                    size_t size);

static void compare_next(struct broker *broker, struct commit_probe *probe)
{
    const struct key_search *found = &probe->job.search;
    if (probe->next < found->count) {
        const struct message_ref ref = {.entry = found->entries[probe->next++], .raw = true};
        read_messages(broker, &ref, 1, on_read, probe);
        return;
    }
    bool saw_all = probe->compared == found->count && found->count < KEY_FOUND_MAX &&
                   probe->compared >= probe->question.stale;
    finish(broker, probe, saw_all ? VERDICT_GRANTED : VERDICT_UNPROVEN);
}

static void on_read(struct broker *broker, void *context, enum status status, uint8_t *data,
                    size_t size)
{
    struct commit_probe *probe = context;
    struct message message;
    if (status == STATUS_OK) {
        status = message_decode(slice_of(data, size), &message, &size);
    }
    if (!may_go_on(broker, probe) || (status != STATUS_OK && status != STATUS_NOT_FOUND)) {
        finish(broker, probe, VERDICT_SEARCHING);
        return;
    }
    if (status == STATUS_OK) {
        const struct message_digest digest =
            message_digest_of(machine_identity_rule(broker->machine), &message);
        if (message_digest_equals(&digest, &probe->question.variant.digest)) {
            finish_with_twin(broker, probe, probe->next - 1);
            return;
        }
        probe->compared++;
    }
    compare_next(broker, probe);
}

static void on_family_found(struct broker *broker, struct key_job *job, enum status status)
{
    struct commit_probe *probe = CONTAINER_OF(job, struct commit_probe, job);
    const struct commit_question *question = &probe->question;
    if (status != STATUS_OK || !may_go_on(broker, probe)) {
        finish(broker, probe, VERDICT_SEARCHING);
    } else if (question->variant.rule != question->own_rule &&
               job->search.count + question->stale > 0) {
        finish(broker, probe, VERDICT_LATER);
    } else {
        compare_next(broker, probe);
    }
}

static void on_twin_searched(struct broker *broker, struct key_job *job, enum status status)
{
    struct commit_probe *probe = CONTAINER_OF(job, struct commit_probe, job);
    const struct commit_question *question = &probe->question;
    if (status != STATUS_OK || !may_go_on(broker, probe)) {
        finish(broker, probe, VERDICT_SEARCHING);
        return;
    }
    const struct key_search family = {
        .begin_ms = question->stale > 0 ? 0 : question->since_ms,
        .end_ms = question->variant.rule == question->own_rule
                      ? machine_stale_commit_ms(broker->machine)
                      : UINT64_MAX,
        .max = KEY_FOUND_MAX,
    };
    if (job->search.count > 0) {
        finish_with_twin(broker, probe, 0);
    } else if (question->variant.rule == RULE_NONE || family.end_ms <= family.begin_ms) {
        finish(broker, probe, VERDICT_GRANTED);
    } else if (search(broker, probe, question->identity, family, on_family_found) != STATUS_OK) {
        finish(broker, probe, VERDICT_SEARCHING);
    }
}

struct commit_probe *commit_probe_start(struct broker *broker,
                                        const struct commit_question *question,
                                        commit_probe_cb *done)
{
    const struct key_search twin = {.begin_ms = question->since_ms, .end_ms = UINT64_MAX, .max = 1};
    struct commit_probe *probe = mem_zalloc(sizeof *probe);
    uint8_t key[TRANSACTION_IDENTITY_SIZE];
    probe->question = *question;
    probe->done = done;
    variant_key(question->identity, &question->variant, key);
    if (search(broker, probe, key, twin, on_twin_searched) != STATUS_OK) {
        free(probe);
        return NULL;
    }
    return probe;
}
