/* The names of a backup's objects, and who counts as a rival. */
#include "broker/features/backup/io/backup_names.h"
#include "broker/features/backup/io/rivals.h"
#include "tests/support/test.h"

static const struct backup_place place = {0xAB, {6, "a@b%|c"}};

static void test_names_are_valid_keys_and_read_back(void **state)
{
    (void)state;
    const struct log_object object = {1, 2, 3, 4, UINT64_MAX, {6, 7}};
    const struct checkpoint_object checkpoint = {1, {2, 3}, 4, 5, 6, 7, 8};
    struct log_object read;
    struct checkpoint_object named;
    struct backup_writer writer;
    uint64_t lineage;
    struct object_key key = log_key(&place, &object);
    assert_true(object_key_valid(key.text) && log_key_parse(key.text, &read));
    assert_memory_equal(&read, &object, sizeof read);
    assert_true(checkpoint_key_parse(checkpoint_key(&place, &checkpoint).text, &named));
    assert_memory_equal(&named, &checkpoint, sizeof named);
    assert_true(image_key_parse(image_key(&place, &checkpoint, 9).text, &named));
    assert_int_equal(named.attempt, 4);
    assert_true(signature_key_parse(signature_key(0xAB, object.writer).text, &lineage, &writer));
    assert_true(lineage == 0xAB && writer.id == 7);
}

static void test_other_names_are_not_taken_for_objects(void **state)
{
    (void)state;
    struct log_object read;
    struct object_key whole = log_key(&place, &(struct log_object){.first = 1, .last = 1});
    for (size_t size = 0; size < strlen(whole.text); size++) {
        struct object_key key = whole;
        key.text[size] = '\0';
        assert_false(log_key_parse(key.text, &read));
    }
    whole.text[strlen(whole.text) + 1] = '\0';
    whole.text[strlen(whole.text)] = '~';
    assert_false(log_key_parse(whole.text, &read));
    assert_false(
        log_key_parse(log_key(&place, &(struct log_object){.first = 2, .last = 1}).text, &read));
}

/* Our log is trimmed below entry 15, and has term 2 from entry 40 on. */
static uint64_t term_of(void *context, uint64_t index)
{
    (void)context;
    return index < 15 ? 0 : index < 40 ? 1 : 2;
}

static bool is_rival(const struct machine_backup *known, struct backup_writer writer,
                     uint64_t index, uint64_t term)
{
    struct rivals rivals = {.known = known};
    rivals_note(&rivals, writer, index, term);
    return rivals_exist(&rivals, term_of, NULL);
}

static void test_a_rival_is_unknown_outlives_its_turn_or_has_other_entries(void **state)
{
    (void)state;
    struct machine_backup known = {.writer_count = 2, .writers = {{10, 1}, {50, 2}}};
    assert_false(is_rival(&known, known.writers[0], 12, 1));
    assert_false(is_rival(&known, known.writers[0], 39, 1));
    assert_false(is_rival(&known, known.writers[1], 900, 2));
    assert_true(is_rival(&known, known.writers[0], 45, 1)); // Lost in an unsafe recovery.
    assert_true(is_rival(&known, known.writers[0], 50, 2));
    assert_true(is_rival(&known, (struct backup_writer){50, 3}, 0, 0));
    assert_true(is_rival(&known, (struct backup_writer){5, 3}, 0, 0));
    known.writer_count = BACKUP_WRITERS_MAX;
    assert_false(is_rival(&known, (struct backup_writer){5, 3}, 0, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_are_valid_keys_and_read_back),
        cmocka_unit_test(test_other_names_are_not_taken_for_objects),
        cmocka_unit_test(test_a_rival_is_unknown_outlives_its_turn_or_has_other_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
