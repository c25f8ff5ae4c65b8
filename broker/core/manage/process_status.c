/* The status of a replica. With hash=true it includes the hash of the whole state at its
 * appliedIndex, for comparing replicas; that reads the whole store. */
#include "broker/core/broker.h"
#include "broker/core/manage/processors.h"
#include "broker/core/observe/observe_service.h"
#include "broker/core/read/read_service.h"
#include "common/remoting/diagnosis/rejection_report.h"

#include <inttypes.h>
#include <stdlib.h>

enum { HASHES_MAX = STORE_READS_RUNNING_MAX / 2, RESTARTS_MAX = 3 };

struct hashing {
    struct store_job job;
    struct reply_to to;
    struct buf body;
    struct state_hash *hash;
    unsigned restarts;
};

static void begin(struct broker *broker, struct hashing *hashing)
{
    buf_clear(&hashing->body);
    broker->ports->describe(broker->ports->context, &hashing->body);
    hashing->hash = state_hash_begin(broker->machine);
    store_reads_submit(broker, &hashing->job);
}

static void run(struct store_job *job)
{
    state_hash_run(CONTAINER_OF(job, struct hashing, job)->hash);
}

/* Sends the status, with the hash appended as the last member of its JSON object. */
static void respond(struct broker *broker, struct hashing *hashing, uint64_t hash)
{
    struct buf *body = &hashing->body;
    ASSERT(body->size >= 2 && body->data[body->size - 1] == '}');
    bool empty = body->size == 2;
    body->size--;
    buf_printf(body, "%s\"stateHash\":\"%016" PRIx64 "\"}", empty ? "" : ",", hash);
    struct command response;
    reply_init(&response, &hashing->to, 0);
    response.body = buf_slice(body);
    broker_reply(broker, &hashing->to, &response);
}

static void on_hashed(struct broker *broker, struct store_job *job, enum status status)
{
    struct hashing *hashing = CONTAINER_OF(job, struct hashing, job);
    uint64_t hash; // The hash is 0 if the store cannot be read.
    bool stale = state_hash_end(broker->machine, hashing->hash, &hash) == STATUS_STALE;
    if (status != STATUS_OK) {
        broker_reply_status(broker, &hashing->to, status, NULL);
    } else if (!stale) {
        respond(broker, hashing, hash);
    } else if (!broker->stopping && hashing->restarts++ < RESTARTS_MAX) {
        begin(broker, hashing);
        return;
    } else {
        broker_reply_status(broker, &hashing->to, STATUS_OVERLOADED,
                            "retention deleted messages during each attempt to hash the state");
    }
    broker->reads->store_reads.hashes--;
    buf_close(&hashing->body);
    free(hashing);
}

/* Tells where the requested entry and the last applied one end. All replicas agree on that for
 * ever, so a mirror that sees it change knows that the log was replaced. */
static enum status add_entry_ends(const struct broker *broker, struct request *request)
{
    const struct broker_ports *ports = broker->ports;
    int64_t index = -1;
    enum status status = command_i64(request->command, "entry", false, &index);
    if (status == STATUS_OK && index >= 0 && ports->entry_end != NULL) {
        uint64_t applied = ports->applied_index(ports->context);
        request_add_i64(request, "entryEnd",
                        (int64_t)ports->entry_end(ports->context, (uint64_t)index));
        request_add_i64(request, "appliedEnd", (int64_t)ports->entry_end(ports->context, applied));
    }
    return status;
}

enum status process_status(struct broker *broker, struct request *request)
{
    bool hash = false;
    bool applications = false;
    enum status status = command_bool(request->command, FIELD_APPLICATIONS, &applications);
    if (status == STATUS_OK && applications) {
        int64_t lasting_ms = (int64_t)broker->settings->finding_delay_ms;
        status = command_i64(request->command, FIELD_LASTING, false, &lasting_ms);
        observe_report_lasting(broker, (uint64_t)lasting_ms, &request->body);
        return status;
    }
    if (status == STATUS_OK) {
        status = command_bool(request->command, "hash", &hash);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (!hash) {
        broker->ports->describe(broker->ports->context, &request->body);
        return add_entry_ends(broker, request);
    }
    if (broker->reads->store_reads.hashes == HASHES_MAX) {
        return request_fail(request, STATUS_OVERLOADED, "the state is being hashed already");
    }
    struct hashing *hashing = mem_alloc(sizeof *hashing);
    *hashing = (struct hashing){.job = {.run = run, .done = on_hashed}, .to = request->to};
    broker->reads->store_reads.hashes++;
    begin(broker, hashing);
    return STATUS_PENDING;
}
