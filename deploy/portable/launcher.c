/* The tarball's bin/NAME: starts the program NAME with the bundled glibc, wherever the tarball is.
 *
 * An ELF file names its loader by an absolute path, so a relocatable program cannot name its own.
 * This launcher is linked statically and executes the loader instead. There is one copy of the
 * loader for each program, because the kernel names a process after the executed file. The
 * environment stays as it is, so that commands which the program starts get the host's
 * libraries. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_NOT_EXECUTED = 127 };

static int fail(const char *what, const char *path)
{
    fprintf(stderr, "%s: %s %s: %s\n", program_invocation_short_name, what, path, strerror(errno));
    return EXIT_NOT_EXECUTED;
}

int main(int argc, char **argv)
{
    static char library_option[] = "--library-path";
    static char libraries[] = "$ORIGIN/../glibc:$ORIGIN/.."; // The loader expands $ORIGIN.
    static char name_option[] = "--argv0";
    char self[PATH_MAX];
    char loader[PATH_MAX + 32];
    char program[PATH_MAX + 32];
    if (realpath("/proc/self/exe", self) == NULL) {
        return fail("needs /proc mounted, to read", "/proc/self/exe");
    }
    const char *name = strrchr(self, '/');
    int directory = (int)(name - self);
    snprintf(loader, sizeof loader, "%.*s/../lib/raftmq/loaders%s", directory, self, name);
    snprintf(program, sizeof program, "%.*s/../lib/raftmq/programs%s", directory, self, name);

    // Pass the launcher's own path as argv[0]; common/base/process/program_path.c relies on that.
    char *const first[] = {loader, library_option, libraries, name_option, self, program};
    const size_t count = sizeof first / sizeof *first;
    char **arguments = calloc(count + (size_t)argc + 1, sizeof *arguments);
    if (arguments == NULL) {
        return fail("cannot start", program);
    }
    memcpy(arguments, first, sizeof first);
    for (int i = 1; i < argc; i++) {
        arguments[count + (size_t)i - 1] = argv[i];
    }
    execv(loader, arguments);
    int status = fail("keep bin/ beside the tarball's lib/; cannot execute", loader);
    free(arguments);
    return status;
}
