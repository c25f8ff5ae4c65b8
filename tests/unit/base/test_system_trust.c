/* system_trust: the CA bundle of each distribution is found. */
#include "tests/support/test.h"

#include "common/base/security/system_trust.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static void the_first_readable_bundle_is_taken(void **state)
{
    (void)state;
    static const char *const folders[] = {"etc",     "etc/ssl",     "etc/ssl/certs",
                                          "etc/pki", "etc/pki/tls", "etc/pki/tls/certs"};
    const size_t count = sizeof folders / sizeof *folders;
    const char *debian = "/etc/ssl/certs/ca-certificates.crt";
    const char *red_hat = "/etc/pki/tls/certs/ca-bundle.crt";
    char root[] = "/tmp/raftmq-trust-XXXXXX";
    assert_non_null(mkdtemp(root));
    assert_int_equal(chdir(root), 0);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(mkdir(folders[i], 0700), 0);
    }
    assert_null(system_trust_file(root));

    assert_int_equal(symlink("target", debian + 1), 0); // It dangles for now.
    assert_int_equal(mknod(red_hat + 1, S_IFREG | 0600, 0), 0);
    assert_string_equal(system_trust_file(root), red_hat);
    assert_int_equal(rename(red_hat + 1, "etc/ssl/certs/target"), 0);
    assert_string_equal(system_trust_file(root), debian);

    assert_int_equal(unlink("etc/ssl/certs/target"), 0);
    assert_int_equal(unlink(debian + 1), 0);
    for (size_t i = count; i-- > 0;) {
        assert_int_equal(rmdir(folders[i]), 0);
    }
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(rmdir(root), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_readable_bundle_is_taken),
    };
    return cmocka_run_group_tests_name("system_trust", tests, NULL, NULL);
}
