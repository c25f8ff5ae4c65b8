/* Logs of feature levels 1 to 3 mean to this build what they meant to release 0.3, which wrote the
 * transcripts. A failure here is a broken format: fix the code, never the golden file. */
#include "broker/machine/operation.h"
#include "tests/formats/transcript.h"
#include "tests/support/test.h"

#include <stdio.h>
#include <zstd.h>

/* All that release 0.3 declares. */
static const struct {
    enum operation_type first;
    enum operation_type last;
} operations[] = {
    {OPERATION_MESSAGE, OPERATION_ITEM},
    {OPERATION_CLOCK, OPERATION_CLOCK},
    {OPERATION_RELEASE, OPERATION_RELOCATE_PINNED},
    {OPERATION_GROUP_PUT_ATTRIBUTES, OPERATION_LITE_SWEEP},
    {OPERATION_MIRROR, OPERATION_REFILL},
    {OPERATION_PACK_BEGIN, OPERATION_PACK_FORGET},
};
static const char families[] = "acdefgiklmopqrstuwxyzABDEFGHIKLMNOPQRSTUVWXYZ\xfe";

static struct slice golden;

static int read_golden(void **state)
{
    static uint8_t packed[2 << 20];
    FILE *file = fopen(RAFTMQ_SOURCE_DIR "/tests/golden/released/logs-3.zst", "rb");
    assert_non_null(file);
    size_t packed_size = fread(packed, 1, sizeof packed, file);
    fclose(file);
    size_t size = ZSTD_getFrameContentSize(packed, packed_size);
    *state = mem_alloc(size);
    assert_int_equal(ZSTD_decompress(*state, size, packed, packed_size), size);
    golden = slice_of(*state, size);
    return 0;
}

static int free_golden(void **state)
{
    free(*state);
    return 0;
}

/* Prints where they first differ. */
static bool agree(struct slice name, struct slice released, struct slice ours)
{
    struct transcript_record expected;
    struct transcript_record found;
    uint8_t last[UINT8_MAX + 1] = {0}; /* The first byte of each kind's latest record. */
    size_t entries = 0;
    while (transcript_next(&released, &expected)) {
        entries += expected.kind == TRANSCRIPT_ENTRY;
        last[expected.kind] = expected.body.size > 0 ? expected.body.data[0] : 0;
        if (!transcript_next(&ours, &found) || found.kind != expected.kind ||
            !slice_equals(found.body, expected.body)) {
            print_error("%.*s: record '%c' differs after entry %zu; last operation %u, last key "
                        "family 0x%02X\n",
                        (int)name.size, name.data, expected.kind, entries, last[TRANSCRIPT_RESULT],
                        last[TRANSCRIPT_KEY]);
            return false;
        }
    }
    return ours.size == 0;
}

static void each_log_gives_the_same_results_hashes_and_rows(void **state)
{
    (void)state;
    struct transcript_record name;
    struct transcript_record log;
    size_t differing = 0;
    for (struct slice rest = golden;
         transcript_next(&rest, &name) && transcript_next(&rest, &log);) {
        struct buf ours = {0};
        transcript_write(log.body, &ours);
        differing += !agree(name.body, log.body, buf_slice(&ours));
        buf_close(&ours);
    }
    assert_int_equal(differing, 0);
}

/* An operation counts only where it succeeded. */
static bool lacks_sample(enum transcript_kind kind, uint8_t first_byte)
{
    struct transcript_record log;
    struct transcript_record record;
    for (struct slice rest = golden; transcript_next(&rest, &log);) {
        while (log.kind == TRANSCRIPT_WHOLE && transcript_next(&log.body, &record)) {
            if (record.kind == kind && record.body.data[0] == first_byte &&
                (kind != TRANSCRIPT_RESULT || record.body.data[2] == STATUS_OK)) {
                return false;
            }
        }
    }
    print_error("no record '%c' begins with %u\n", kind, first_byte);
    return true;
}

static void each_operation_and_key_family_has_a_sample(void **state)
{
    (void)state;
    size_t lacking = 0;
    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        for (unsigned type = operations[i].first; type <= operations[i].last; type++) {
            lacking += lacks_sample(TRANSCRIPT_RESULT, (uint8_t)type);
        }
    }
    for (const char *family = families; *family != '\0'; family++) {
        lacking += lacks_sample(TRANSCRIPT_KEY, (uint8_t)*family);
    }
    assert_int_equal(lacking, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_log_gives_the_same_results_hashes_and_rows),
        cmocka_unit_test(each_operation_and_key_family_has_a_sample),
    };
    return cmocka_run_group_tests(tests, read_golden, free_golden);
}
