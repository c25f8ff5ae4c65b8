#include "broker/core/read/parked_reader.h"

#include "broker/core/broker.h"
#include "broker/core/read/read_service.h"
#include "broker/machine/delays/delays.h"
#include "broker/machine/transactions/contradictions.h"

#include <stdlib.h>

struct parked_reader {
    struct key_job job;
    uint64_t position;
    position_read_fn *logged;
    reader_cb *done;
    void *context;
};

static void finish(struct broker *broker, struct parked_reader *reader, enum status status,
                   uint8_t *data, size_t size)
{
    reader->done(broker, reader->context, status, data, size);
    free(reader);
}

static void on_searched(struct broker *broker, struct key_job *job, enum status status)
{
    struct parked_reader *reader = CONTAINER_OF(job, struct parked_reader, job);
    if (status == STATUS_OK && job->search.count > 0) {
        reader->logged(broker, job->search.entries[0].position, reader->done, reader->context);
        free(reader);
    } else {
        finish(broker, reader, status == STATUS_OK ? STATUS_NOT_FOUND : status, NULL, 0);
    }
}

static enum status search_returned(struct broker *broker, struct parked_reader *reader)
{
    uint8_t key[8];
    if (broker->stopping) {
        return STATUS_SHUTTING_DOWN;
    }
    le64_put(key, reader->position);
    reader->job = (struct key_job){
        .search = {.end_ms = UINT64_MAX, .max = 1, .deleted_topic_too = true},
        .done = on_searched,
    };
    return key_searches_start(&broker->reads->key_searches, slice_text(TOPIC_OF_PARKED),
                              slice_of(key, sizeof key), &reader->job);
}

static void finish_stored(struct broker *broker, struct parked_reader *reader, struct slice message,
                          uint32_t crc, uint64_t stored_ms)
{
    const struct message_ref ref = {
        .entry = {.position = reader->position,
                  .body_position = reader->position,
                  .size = (uint32_t)message.size,
                  .crc = crc,
                  .store_time_ms = stored_ms},
    };
    if (!message_intact(message.data, message.size, &ref.entry)) {
        finish(broker, reader, STATUS_CORRUPT, NULL, 0);
        return;
    }
    uint8_t *copy = memcpy(mem_alloc(message.size), message.data, message.size);
    message_patch(broker, copy, &ref);
    finish(broker, reader, STATUS_OK, copy, message.size);
    free(copy);
}

static bool attempt_read(struct broker *broker, void *context)
{
    struct parked_reader *reader = context;
    struct machine_delayed delayed;
    struct slice message;
    if (machine_delayed_find(broker->machine, reader->position, &delayed) && delayed.parked &&
        machine_parked_message(broker->machine, reader->position, &message) == STATUS_OK) {
        finish_stored(broker, reader, message, delayed.crc, delayed.stored_ms);
        return true;
    }
    struct outcome_record record;
    if (!store_missed(broker) &&
        machine_record_find(broker->machine, reader->position, &record) == STATUS_OK &&
        record.kept_size == record.size &&
        machine_record_message(broker->machine, &record, &message) == STATUS_OK) {
        finish_stored(broker, reader, message, record.crc, record.stored_ms);
        return true;
    }
    enum status status = machine_index_status(broker->machine);
    if (status == STATUS_BUSY) {
        return false;
    }
    if (status == STATUS_OK) {
        status = search_returned(broker, reader);
    }
    if (status != STATUS_OK) {
        finish(broker, reader, status, NULL, 0);
    }
    return true;
}

static void on_logged(struct broker *broker, void *context, enum status status, uint8_t *data,
                      size_t size)
{
    struct parked_reader *reader = context;
    if (status == STATUS_NOT_FOUND &&
        (machine_parked_total(broker->machine) > 0 ||
         machine_contradiction_counts(broker->machine).kept_size > 0)) {
        store_attempt(broker, attempt_read, reader, 0, sizeof *reader + READ_REQUEST_HELD);
    } else {
        finish(broker, reader, status, data, size);
    }
}

void read_position_or_parked(struct broker *broker, uint64_t position, position_read_fn *logged,
                             reader_cb *done, void *context)
{
    struct parked_reader *reader = mem_alloc(sizeof *reader);
    reader->position = position;
    reader->logged = logged;
    reader->done = done;
    reader->context = context;
    logged(broker, position, on_logged, reader);
}
