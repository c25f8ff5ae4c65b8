/* What the disk is asked to write for the bytes of a segment. */
#include "tests/unit/raft-glue/log/log_fixture.h"

#include "common/base/huge_page.h"
#include "raft-glue/log/log_stage.h"

#include <stdlib.h>

enum { BLOCK = DIRECTORY_BLOCK_SIZE, FILE_SIZE = 3 * HUGE_PAGE_SIZE, STALE = 0xFF };

/* A stage at the beginning of a file in memory, which counts what is done to it. */
struct rig {
    struct directory directory;
    struct log_stage stage;
    uint8_t file[FILE_SIZE];
    unsigned writes;
    unsigned extending; /* Writes that reached blocks never written before. */
    uint64_t reach;
    uint64_t bytes;
};

static enum status count_write(void *context, struct file *file, uint64_t offset,
                               const struct iovec *parts, size_t count)
{
    (void)file;
    struct rig *rig = context;
    uint64_t end = offset + parts->iov_len;
    assert_int_equal(count, 1);
    assert_int_equal((offset | end | (uintptr_t)parts->iov_base) % BLOCK, 0);
    assert_in_range(end, offset + 1, FILE_SIZE);
    memcpy(rig->file + offset, parts->iov_base, parts->iov_len);
    rig->writes++;
    rig->bytes += parts->iov_len;
    if (end > rig->reach) {
        rig->extending++;
        rig->reach = end;
    }
    return STATUS_OK;
}

static int set_up(void **state)
{
    static const struct directory_ops ops = {.write = count_write};
    struct rig *rig = mem_zalloc(sizeof *rig);
    rig->directory = (struct directory){&ops, rig};
    memset(rig->file, STALE, FILE_SIZE);
    *state = rig;
    return log_stage_begin(&rig->stage, &rig->directory, first_segment, FILE_SIZE, 0) != STATUS_OK;
}

static int tear_down(void **state)
{
    struct rig *rig = *state;
    log_stage_close(&rig->stage);
    free(rig);
    return 0;
}

static uint8_t byte_at(uint64_t offset)
{
    return (uint8_t)(1 + offset % 251);
}

static void write_bytes(struct rig *rig, size_t size)
{
    uint8_t *bytes = mem_alloc(size);
    for (size_t i = 0; i < size; i++) {
        bytes[i] = byte_at(log_stage_offset(&rig->stage) + i);
    }
    assert_int_equal(log_stage_put(&rig->stage, &rig->directory, NULL, bytes, size), STATUS_OK);
    assert_int_equal(log_stage_flush(&rig->stage, &rig->directory, NULL), STATUS_OK);
    free(bytes);
}

/* All that was put, and behind it nothing was written but zeros. */
static void assert_file(const struct rig *rig)
{
    uint64_t end = log_stage_offset(&rig->stage);
    uint64_t at = 0;
    while (at < rig->reach && rig->file[at] == (at < end ? byte_at(at) : 0)) {
        at++;
    }
    assert_int_equal(at, rig->reach);
    assert_true(at > end || at == FILE_SIZE);
}

static void a_large_batch_is_one_write_from_a_huge_page(void **state)
{
    struct rig *rig = *state;
    write_bytes(rig, 1000);
    assert_true(rig->stage.capacity < HUGE_PAGE_SIZE); // A quiet log does not pay for one.
    write_bytes(rig, HUGE_PAGE_SIZE / 2);
    assert_int_equal(rig->writes, 2);
    assert_int_equal((uintptr_t)rig->stage.bytes % HUGE_PAGE_SIZE, 0);
    assert_file(rig);
}

static void steady_writes_of_many_pages_move_to_a_huge_page(void **state)
{
    struct rig *rig = *state;
    for (int i = 0; i < 10; i++) {
        write_bytes(rig, 50001);
    }
    assert_true(rig->stage.capacity < HUGE_PAGE_SIZE); // A short burst does not pay for one.
    for (int i = 0; i < 100; i++) {
        write_bytes(rig, 50001);
    }
    assert_int_equal(rig->stage.capacity, HUGE_PAGE_SIZE);
    assert_int_equal(rig->writes, 110);
    assert_file(rig);
}

static void a_trickle_never_takes_a_huge_page(void **state)
{
    struct rig *rig = *state;
    while (log_stage_offset(&rig->stage) < FILE_SIZE - BLOCK) {
        write_bytes(rig, 1200);
    }
    assert_true(rig->stage.capacity < HUGE_PAGE_SIZE);
}

static void more_than_the_stage_holds_is_written_in_parts(void **state)
{
    struct rig *rig = *state;
    write_bytes(rig, 2 * HUGE_PAGE_SIZE + 1);
    assert_int_equal(rig->writes, 3);
    assert_file(rig);
}

static void writes_of_any_size_fill_the_file_to_its_last_byte(void **state)
{
    struct rig *rig = *state;
    for (size_t size = 2 * (size_t)BLOCK; size <= HUGE_PAGE_SIZE; size *= 2) {
        write_bytes(rig, size - BLOCK); // Twice it is just what the stage holds.
        assert_int_equal(rig->file[log_stage_offset(&rig->stage)], 0);
    }
    for (uint64_t left; (left = FILE_SIZE - log_stage_offset(&rig->stage)) > 0;) {
        write_bytes(rig, left / 9 + 1);
    }
    assert_file(rig);
}

static void few_small_writes_reach_new_blocks(void **state)
{
    struct rig *rig = *state;
    for (int i = 0; i < 1000; i++) {
        write_bytes(rig, 1200);
    }
    assert_int_equal(rig->writes, 1000);
    assert_in_range(rig->extending, 1, 25); // They fill 293 blocks.
    assert_in_range(rig->bytes, 0, 2 * BLOCK * 1000);
    assert_file(rig);
}

static void large_writes_take_no_zeros_along(void **state)
{
    struct rig *rig = *state;
    write_bytes(rig, 100000);
    assert_in_range(rig->reach, 100000, 100000 + BLOCK);
    write_bytes(rig, BLOCK); // When the load has passed, at once.
    assert_true(rig->reach > 150000);
    assert_file(rig);
}

static void a_new_file_after_a_recycled_one_gets_zeros_ahead(void **state)
{
    struct rig *rig = *state;
    log_stage_recycled(&rig->stage);
    write_bytes(rig, 1000);
    assert_int_equal(rig->reach, BLOCK);
    assert_int_equal(log_stage_begin(&rig->stage, &rig->directory, first_segment, FILE_SIZE, 0),
                     STATUS_OK);
    write_bytes(rig, 1000);
    assert_true(rig->reach > BLOCK);
}

#define WITH_RIG(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RIG(a_large_batch_is_one_write_from_a_huge_page),
        WITH_RIG(steady_writes_of_many_pages_move_to_a_huge_page),
        WITH_RIG(a_trickle_never_takes_a_huge_page),
        WITH_RIG(more_than_the_stage_holds_is_written_in_parts),
        WITH_RIG(writes_of_any_size_fill_the_file_to_its_last_byte),
        WITH_RIG(few_small_writes_reach_new_blocks),
        WITH_RIG(large_writes_take_no_zeros_along),
        WITH_RIG(a_new_file_after_a_recycled_one_gets_zeros_ahead),
    };
    return cmocka_run_group_tests_name("log_stage", tests, NULL, NULL);
}
