#include "tests/support/test.h"

#include "broker/core/config/memory_budget.h"
#include "broker/core/config/settings.h"
#include "common/base/process/cgroup.h"
#include "tests/support/temp_directory.h"

#include <stdio.h>
#include <sys/stat.h>

#define MIB (UINT64_C(1024) * 1024)

static void the_default_follows_the_available_memory_up_to_the_usual_share(void **state)
{
    (void)state;
    assert_int_equal(memory_budget_share(0, 0, 3).log_cache, 28 * MIB);
    assert_int_equal(memory_budget_share(0, 65536 * MIB, 3).log_cache, 28 * MIB);
    assert_int_equal(memory_budget_share(0, 288 * MIB, 3).log_cache, 7 * MIB);
    assert_int_equal(memory_budget_share(0, 288 * MIB, 64).log_cache, 7 * MIB / 4);
}

static void a_large_share_grows_the_caches_and_leaves_room_for_the_allocator(void **state)
{
    (void)state;
    size_t before = 0;
    for (uint64_t budget = 96 * MIB; budget <= 8192 * MIB; budget += 16 * MIB) {
        struct memory_share share = memory_budget_share(budget, 0, 1);
        size_t caches = share.log_cache + share.paged_cache + share.store_cache;
        assert_true(caches > before);
        assert_true(budget < 256 * MIB || caches + 7 * share.checkpoint <= budget / 4 * 3);
        before = caches;
    }
}

static void a_budget_is_divided_and_explicit_sizes_win(void **state)
{
    (void)state;
    struct settings settings;
    const char *keys[] = {"groups=a;b", "memoryBudget=48MiB", "checkpointSize=1MiB"};
    assert_int_equal(settings_load(&settings, NULL, keys, 3, NULL), STATUS_OK);
    settings.memory_size = 65536 * MIB;
    settings_tune_replica(&settings, 2, &settings.groups[0]);
    assert_int_equal(settings.groups[0].log_cache_size, 7 * MIB);
    assert_int_equal(settings.groups[0].paged_cache_size, MIB);
    assert_int_equal(settings.groups[0].store_cache_size, 2 * MIB);
    assert_int_equal(settings.groups[0].checkpoint_size, MIB);
    settings_close(&settings);
    keys[1] = "memoryBudget=11MiB";
    assert_int_not_equal(settings_load(&settings, NULL, keys, 3, NULL), STATUS_OK);
}

static const char *below(const struct temp_directory *root, const char *name)
{
    static char path[1024];
    snprintf(path, sizeof path, "%s/%s", root->path, name);
    return path;
}

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void the_lowest_limit_of_a_cgroup_and_its_ancestors_counts(void **state)
{
    (void)state;
    struct temp_directory root;
    temp_directory_make(&root);
    assert_int_equal(mkdir(below(&root, "unit"), 0700), 0);
    write_text(below(&root, "self"), "1:cpu:/other\n0::/unit\n");
    write_text(below(&root, "unit/memory.max"), "max\n");
    assert_int_equal(cgroup_memory_limit(below(&root, "self"), root.path), UINT64_MAX);
    write_text(below(&root, "memory.max"), "2000\n");
    assert_int_equal(cgroup_memory_limit(below(&root, "self"), root.path), 2000);
    write_text(below(&root, "unit/memory.high"), "1000\n");
    assert_int_equal(cgroup_memory_limit(below(&root, "self"), root.path), 1000);
    temp_directory_remove(&root);
}

static void the_lowest_cpu_quota_counts_in_both_versions(void **state)
{
    (void)state;
    static const struct {
        const char *file;
        const char *text;
        uint64_t cores;
    } steps[] = {
        {"self", "0::/unit\n", UINT64_MAX},
        {"unit/cpu.max", "max 100000\n", UINT64_MAX},
        {"unit/cpu.max", "100000\n", UINT64_MAX},
        {"unit/cpu.max", "400000 100000\n", 4},
        {"cpu.max", "125000 50000\n", 3},
        {"unit/cpu.max", "1000 100000\n", 1},
        {"self", "junk\n3:cpuset:/other\n2:cpuacct,cpu:/unit\n", UINT64_MAX},
        {"cpu/unit/cpu.cfs_period_us", "100000\n", UINT64_MAX},
        {"cpu/unit/cpu.cfs_quota_us", "-1\n", UINT64_MAX},
        {"cpu/unit/cpu.cfs_quota_us", "150000\n", 2},
        {"self", "3:cpuset:/unit\n2:cpu,cpuacct:/docker/unseen\n", UINT64_MAX},
        {"cpu/cpu.cfs_quota_us", "500000\n", UINT64_MAX},
        {"cpu/cpu.cfs_period_us", "100000\n", 5},
    };
    struct temp_directory root;
    temp_directory_make(&root);
    assert_int_equal(mkdir(below(&root, "unit"), 0700), 0);
    assert_int_equal(mkdir(below(&root, "cpu"), 0700), 0);
    assert_int_equal(mkdir(below(&root, "cpu/unit"), 0700), 0);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        write_text(below(&root, steps[i].file), steps[i].text);
        assert_int_equal(cgroup_core_limit(below(&root, "self"), root.path), steps[i].cores);
    }
    temp_directory_remove(&root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_default_follows_the_available_memory_up_to_the_usual_share),
        cmocka_unit_test(a_budget_is_divided_and_explicit_sizes_win),
        cmocka_unit_test(a_large_share_grows_the_caches_and_leaves_room_for_the_allocator),
        cmocka_unit_test(the_lowest_limit_of_a_cgroup_and_its_ancestors_counts),
        cmocka_unit_test(the_lowest_cpu_quota_counts_in_both_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
