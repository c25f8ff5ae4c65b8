/* A store on a disk that fills, and then has space again. */
#include "tests/support/test.h"

#include "common/store/kv_once.h"

#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

static char disk[] = "/tmp/raftmq-test-kv-full-XXXXXX";
static _Atomic long writes_left = LONG_MAX;
static atomic_bool next_table_fails;
static atomic_uint table_writes;

/* RocksDB calls this instead of the C library's. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
__attribute__((visibility("default"))) ssize_t write(int fd, const void *data, size_t size)
{
    char descriptor[32];
    char target[128] = "";
    snprintf(descriptor, sizeof descriptor, "/proc/self/fd/%d", fd);
    bool ours = readlink(descriptor, target, sizeof target - 1) > 0 &&
                strncmp(target, disk, strlen(disk)) == 0;
    bool table = ours && strstr(target, "/recovered/") != NULL && strstr(target, ".sst") != NULL;
    if ((ours && --writes_left < 0) || (table && atomic_exchange(&next_table_fails, false))) {
        errno = ENOSPC;
        return -1;
    }
    if (table) {
        usleep(20'000); // A slow disk, which a flush that does not wait overtakes.
        table_writes++;
    }
    return syscall(SYS_write, fd, data, size);
}

static bool lacks_shm;

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int statvfs(const char *path, struct statvfs *out)
{
    *out = (struct statvfs){.f_bavail = 1 << 20, .f_frsize = 4096};
    return lacks_shm && strcmp(path, "/dev/shm") == 0 ? -1 : 0;
}

/* NULL if the disk is full. */
static struct kv *try_open(const char *path)
{
    struct kv *kv = NULL;
    char *error = NULL;
    enum status status = kv_open_rocksdb(path, 1 << 20, &kv, &error);
    if (status != STATUS_OK && (status != STATUS_DISK_FULL || writes_left >= 0)) {
        fail_msg("%s: %s", status_name(status), error);
    }
    free(error);
    return status == STATUS_OK ? kv : NULL;
}

/* Opens it with space for so many writes, and again with enough. *filled: they did not suffice. */
static struct kv *open_after_shortage(const char *path, long writes, bool *filled)
{
    writes_left = writes;
    struct kv *kv = try_open(path);
    *filled |= writes_left < 0;
    writes_left = LONG_MAX;
    return kv != NULL ? kv : try_open(path);
}

static int make_disk(void **state)
{
    (void)state;
    memcpy(disk + sizeof disk - sizeof "XXXXXX", "XXXXXX", sizeof "XXXXXX");
    return mkdtemp(disk) == NULL;
}

static int remove_disk(void **state)
{
    (void)state;
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", disk);
    return system(command);
}

static const uint8_t once[] = {KV_ONCE_PREFIX, 1};

static void a_new_and_a_used_store_report_it_and_open_later(void **state)
{
    (void)state;
    const struct slice keys[] = {slice_text("key"), slice_of(once, sizeof once)};
    char text[128];
    long writes = 0;
    for (bool filled = true; filled; writes++) {
        filled = false;
        snprintf(text, sizeof text, "%s/%ld", disk, writes);
        struct kv *kv = open_after_shortage(text, writes, &filled);
        struct kv_batch *batch = kv_batch_new();
        kv_batch_put(batch, keys[0], slice_text("a"));
        kv_batch_put(batch, keys[1], slice_text("b"));
        assert_int_equal(kv_write(kv, batch), STATUS_OK);
        assert_int_equal(kv_flush(kv), STATUS_OK);
        kv_batch_free(batch);
        kv_close(kv);

        struct buf values = {};
        kv = open_after_shortage(text, writes, &filled);
        assert_int_equal(kv_get(kv, keys[0], &values), STATUS_OK);
        assert_int_equal(kv_get(kv, keys[1], &values), STATUS_OK);
        assert_string_equal(buf_text(&values), "ab");
        buf_close(&values);
        kv_close(kv);
    }
    assert_true(writes > 5);
}

static void also_without_shared_memory(void **state)
{
    lacks_shm = true;
    a_new_and_a_used_store_report_it_and_open_later(state);
}

static enum status put(struct kv *kv, struct slice key)
{
    struct kv_batch *batch = kv_batch_new();
    kv_batch_put(batch, key, slice_text("a"));
    enum status status = kv_write(kv, batch);
    kv_batch_free(batch);
    return status;
}

static struct kv *open_recovering(void)
{
    char path[128];
    snprintf(path, sizeof path, "%s/recovered", disk);
    return try_open(path);
}

/* Makes a flush fail, and waits until RocksDB has recovered. */
static void fill_and_free(struct kv *kv)
{
    assert_int_equal(put(kv, slice_text("before")), STATUS_OK);
    next_table_fails = true;
    (void)kv_flush(kv); // The recovery may be quicker than the report.
    assert_false(next_table_fails);
    for (int tries = 0; put(kv, slice_text("after")) != STATUS_OK; tries++) {
        assert_true(tries < 150);
        usleep(200'000);
    }
}

static void a_flush_after_a_recovery_is_durable_when_it_returns(void **state)
{
    (void)state;
    struct kv *kv = open_recovering();
    assert_int_equal(put(kv, slice_of(once, sizeof once)), STATUS_OK);
    kv_close(kv);
    kv = open_recovering();
    fill_and_free(kv);
    const uint8_t later[] = {KV_ONCE_PREFIX, 2};
    assert_int_equal(put(kv, slice_of(later, sizeof later)), STATUS_OK);
    table_writes = 0;
    assert_int_equal(kv_flush(kv), STATUS_OK);
    assert_in_range(table_writes, 2, UINT_MAX);
    kv_close(kv);
}

static void the_first_write_once_row_after_a_recovery_asks_for_a_reopening(void **state)
{
    (void)state;
    struct kv *kv = open_recovering();
    fill_and_free(kv);
    assert_int_equal(put(kv, slice_of(once, sizeof once)), STATUS_STALE);
    kv_close(kv);
    kv = open_recovering();
    assert_int_equal(put(kv, slice_of(once, sizeof once)), STATUS_OK);
    kv_close(kv);
}

#define DISK_TEST(name) cmocka_unit_test_setup_teardown(name, make_disk, remove_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DISK_TEST(a_new_and_a_used_store_report_it_and_open_later),
        DISK_TEST(also_without_shared_memory),
        DISK_TEST(a_flush_after_a_recovery_is_durable_when_it_returns),
        DISK_TEST(the_first_write_once_row_after_a_recovery_asks_for_a_reopening),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
