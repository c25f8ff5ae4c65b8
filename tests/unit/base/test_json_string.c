#include "tests/support/test.h"

#include "common/base/json_string.h"

static void text_stays_text(void **state)
{
    (void)state;
    struct buf out = {0};
    json_put_string(&out, slice_text("a\"\\\n\x7F\xC2\x9B\xC3\xA9\xFF"));
    assert_string_equal(buf_text(&out), "\"a\\\"\\\\\\u000a\\u007f\\u009b\xC3\xA9\xEF\xBF\xBD\"");
    buf_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(text_stays_text)};
    return cmocka_run_group_tests_name("json_string", tests, NULL, NULL);
}
