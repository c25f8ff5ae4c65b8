/* A checkpoint that cannot be read completely must not load: the replica would go on with a part
 * of the state, and differ from its peers. */
#include "tests/support/test.h"

#include "common/base/cluster/feature_level.h"
#include "common/store/kv_internal.h"
#include "tests/unit/broker/machine/state_samples.h"

#define MAKE(kind) make_##kind,
static void (*const makers[])(struct driver *driver, struct site *site) = {STATE_KINDS(MAKE)};

enum fault { READ_FAILS, ROW_EMPTIED };

static struct driver driver;
static const struct kv_kind *healthy;
static struct kv_kind faulty;
static enum fault fault;
static unsigned countdown; /* 1: the fault hits the next read. 0: it has hit. */
static const struct kv_iterator *failed_iterator;

static bool hits(enum fault kind)
{
    return fault == kind && countdown > 0 && --countdown == 0;
}

static enum status faulty_get(struct kv *kv, struct slice key, struct buf *out)
{
    enum status status = hits(READ_FAILS) ? STATUS_IO : healthy->get(kv, key, out);
    if (status == STATUS_OK && out->size > 0 && hits(ROW_EMPTIED)) {
        out->size = 0;
    }
    return status;
}

static struct kv_iterator *faulty_iterate(struct kv *kv, struct slice from, struct slice to)
{
    struct kv_iterator *iterator = healthy->iterate(kv, from, to);
    iterator->kind = &faulty;
    return iterator;
}

/* As in RocksDB, an error looks like the end of the rows until the iterator is closed. */
static bool faulty_next(struct kv_iterator *iterator, struct slice *key, struct slice *value)
{
    if (hits(READ_FAILS)) {
        failed_iterator = iterator;
        return false;
    }
    bool found = healthy->iterator_next(iterator, key, value);
    // An empty list of offsets is valid, and so is an empty text of a mirror.
    if (found && value->size > 0 && key->data[0] != KEY_OFFSETS && key->data[0] != KEY_MIRROR &&
        hits(ROW_EMPTIED)) {
        value->size = 0;
    }
    return found;
}

static enum status faulty_close(struct kv_iterator *iterator)
{
    bool failed = iterator == failed_iterator;
    failed_iterator = failed ? NULL : failed_iterator;
    enum status status = healthy->iterator_close(iterator);
    return failed ? STATUS_IO : status;
}

static void store_sample(enum state_kind_id kind)
{
    struct site site = {.topic = "Orders", .group = "billing"};
    driver_open(&driver, NULL);
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_SUPPORTED);
    const struct operation_group_put group = {.config.name = slice_text(site.group)};
    entry_put_group_put(&driver.entry, &group);
    sample_put_topic(&driver, site.topic, SAMPLE_QUEUES);
    makers[kind](&driver, &site);
    driver_checkpoint(&driver, true);
}

static enum status load_with_fault_at(unsigned read)
{
    healthy = driver.kv->kind;
    faulty = *healthy;
    faulty.get = faulty_get;
    faulty.iterate = faulty_iterate;
    faulty.iterator_next = faulty_next;
    faulty.iterator_close = faulty_close;
    driver.kv->kind = &faulty;
    countdown = read;
    struct machine *machine = NULL;
    char *error = NULL;
    enum status status = machine_open(driver.kv, NULL, &machine, &error);
    assert_true((status == STATUS_OK) == (error == NULL));
    free(error);
    machine_close(machine);
    driver.kv->kind = healthy;
    return status;
}

static void assert_each_load_fails(enum status expected)
{
    unsigned wrong = 0;
    for (enum state_kind_id kind = 0; kind < STATE_KIND_COUNT; kind++) {
        store_sample(kind);
        unsigned read = 1;
        enum status status = load_with_fault_at(read);
        for (; countdown == 0; status = load_with_fault_at(++read)) {
            if (status != expected) {
                print_error("kind %d, read %u: %s\n", kind, read, status_text(status));
                wrong++;
            }
        }
        assert_true(read > 1);
        assert_int_equal(status, STATUS_OK);
        driver_restart_unchanged(&driver);
        driver_close(&driver);
    }
    assert_int_equal(wrong, 0);
}

static void a_failed_read_is_not_taken_for_missing_state(void **state)
{
    (void)state;
    fault = READ_FAILS;
    assert_each_load_fails(STATUS_IO);
}

static void a_row_that_lost_its_value_is_corrupt(void **state)
{
    (void)state;
    fault = ROW_EMPTIED;
    assert_each_load_fails(STATUS_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_read_is_not_taken_for_missing_state),
        cmocka_unit_test(a_row_that_lost_its_value_is_corrupt),
    };
    return cmocka_run_group_tests_name("load_errors", tests, NULL, NULL);
}
