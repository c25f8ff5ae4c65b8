/* Which interruptions of a first start leave a founder the disk that the others have counted. */
#include "broker/host/storage/group_data.h"
#include "tests/support/temp_directory.h"
#include "tests/support/test.h"

#include <stdio.h>

static struct temp_directory root;
static struct settings settings;
static struct log logger;
static struct group_data data;

static int setup(void **state)
{
    (void)state;
    const char *const overrides[] = {"nodes=1@127.0.0.1:10911:20911", "nodeId=1"};
    temp_directory_make(&root);
    log_init(&logger, stderr, LOG_ERROR, "test");
    return settings_load(&settings, NULL, overrides, 2, &logger) == STATUS_OK ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    settings_close(&settings);
    temp_directory_remove(&root);
    return 0;
}

/* A start that ends before the log is opened. Returns the disk's identity. */
static uint64_t start(void)
{
    data = (struct group_data){.log = &logger,
                               .settings = &settings,
                               .group = &settings.groups[0],
                               .members_recorded = true,
                               .directory = root.path};
    assert_int_equal(group_data_prepare(&data), STATUS_OK);
    return data.identity.number;
}

static void lose_vote(void)
{
    char path[GROUP_PATH_SIZE];
    group_data_path(&data, "log/vote.0", path);
    assert_int_equal(remove(path), 0);
    group_data_path(&data, "log/vote.1", path);
    assert_int_equal(remove(path), 0);
}

static void undo_the_last_write(void)
{
    char path[GROUP_PATH_SIZE];
    struct directory directory;
    group_data_path(&data, "log", path);
    assert_int_equal(directory_posix_open(path, &directory), STATUS_OK);
    data.identity.begun = false;
    assert_int_equal(replica_identity_store(&directory, &data.identity), STATUS_OK);
    directory_posix_close(&directory);
}

static void a_founder_without_a_log_yet_is_the_same_disk(void **state)
{
    (void)state;
    uint64_t first = start();
    assert_int_equal(start(), first);
}

static void a_founder_that_lost_its_vote_is_another_disk(void **state)
{
    (void)state;
    uint64_t first = start();
    lose_vote();
    assert_int_not_equal(start(), first);
}

static void the_next_start_completes_an_interrupted_founding(void **state)
{
    (void)state;
    uint64_t first = start();
    undo_the_last_write();
    assert_int_equal(start(), first);
    lose_vote();
    assert_int_not_equal(start(), first);
}

#define DATA_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DATA_TEST(a_founder_without_a_log_yet_is_the_same_disk),
        DATA_TEST(a_founder_that_lost_its_vote_is_another_disk),
        DATA_TEST(the_next_start_completes_an_interrupted_founding),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
