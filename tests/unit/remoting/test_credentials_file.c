/* Credentials files, as key=value lines and as YAML. */
#include "tests/support/test.h"

#include "common/base/buf.h"
#include "common/remoting/security/credentials_file.h"

#define NBSP "\xC2\xA0"

static void both_forms_read_as_their_authors_mean_them(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"accessKey=u\nsecretKey=a\\tb#c", "a\\tb#c"},
        {"\xEF\xBB\xBF"
         "accessKey = u\r\nsecretKey = s # old\r\n",
         "s"},
        {"accessKey=u\nsecretKey=\"a # b\" # old", "a # b"},
        {"accessKey=u\nsecretKey: *s", "*s"},
        {"accessKey:u\nsecretKey:s", "s"},
        {"accessKey: u # the user\nsecretKey: s # old", "s"},
        {"accessKey: u\nsecretKey: \"a\\\"b\\\\c\\u00e9\"", "a\"b\\c\xC3\xA9"},
        {"---\naccessKey: u\nsecretKey: 'it''s'", "it's"},
        {"accessKey: u\nsecretKey: >-\n  folded\n", "folded"},
        {"{\"accessKey\": \"u\", \"secretKey\": \"" NBSP "s\"}", NBSP "s"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct credentials credentials;
        assert_null(credentials_parse(&credentials, slice_text(cases[i][0])));
        assert_string_equal(credentials.access_key.text, "u");
        assert_string_equal(credentials.secret_key.text, cases[i][1]);
    }
}

static void an_error_says_why_and_quotes_nothing(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "needs"},
        {"accessKey: u\nsecretKey: [hunter22]", "needs"},
        {"accessKey: u\nsecretKey:" NBSP "hunter22", "line 2: a no-break space"},
        {"accessKey: u\nsecretKey: hunter22" NBSP, "line 2: a no-break space"},
        {"accessKey: u\nsecretKey: \"hunter22\\q\"", "line 2: not valid YAML"},
        {"accessKey: [[[[[[[[[[[[[[[[[[[[hunter22", "nested too deeply"},
    };
    struct credentials credentials;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *error = credentials_parse(&credentials, slice_text(cases[i][0]));
        assert_non_null(error);
        assert_non_null(strstr(error, cases[i][1]));
        assert_null(strstr(error, "hunter22"));
    }
    assert_string_equal(credentials_read(&credentials, "absent.yml"),
                        "credentials file absent.yml: it does not exist");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_forms_read_as_their_authors_mean_them),
        cmocka_unit_test(an_error_says_why_and_quotes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
