/* UNANSWERED: one expiring row for each connection and quarter of a second. */
#include "broker/machine/paged/expiring.h"
#include "broker/machine/recalls.h"

enum { NAME_SIZE = 16 };

static struct expiring_key key_of(uint64_t bucket, struct host host, bool failed,
                                  uint8_t name[NAME_SIZE])
{
    be64_put(name, bucket);
    be32_put(name + 8, host.address);
    be32_put(name + 12, host.port);
    return (struct expiring_key){TABLE_UNANSWERED, failed, slice_of(name, NAME_SIZE), 0};
}

void apply_unanswered(struct machine *machine, const struct operation *operation,
                      struct operation_result *result)
{
    const struct operation_unanswered *span = &operation->unanswered;
    uint64_t until_ms = machine->meta.clock_ms + span->keep_ms;
    uint64_t latest_ms = expiring_until_ms(machine, TABLE_UNANSWERED);
    const struct expiring_row row = {.until_ms = until_ms > latest_ms ? until_ms : latest_ms};
    uint8_t name[NAME_SIZE];
    (void)result;
    for (uint64_t bucket = span->from_ms / UNANSWERED_BUCKET_MS;
         bucket <= (span->from_ms + span->span_ms) / UNANSWERED_BUCKET_MS; bucket++) {
        const struct expiring_key key = key_of(bucket, span->host, span->failed, name);
        expiring_put(machine, &key, row);
    }
}

static bool is_noted(const struct machine *machine, uint64_t stored_ms, struct host host,
                     bool failed)
{
    uint8_t name[NAME_SIZE];
    struct expiring_row row;
    const struct expiring_key key = key_of(stored_ms / UNANSWERED_BUCKET_MS, host, failed, name);
    return expiring_get(machine, &key, 0, &row);
}

enum timer_answer machine_timer_answer(const struct machine *machine, uint64_t stored_ms,
                                       struct host host)
{
    const struct host any = {0};
    if (is_noted(machine, stored_ms, host, true) || is_noted(machine, stored_ms, any, true)) {
        return ANSWER_FAILED;
    }
    return is_noted(machine, stored_ms, host, false) || is_noted(machine, stored_ms, any, false)
               ? ANSWER_UNSURE
               : ANSWER_GIVEN;
}
