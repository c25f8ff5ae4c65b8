/* Preloaded into programs under ThreadSanitizer. libuv closes descriptors with syscall(), which the
 * sanitizer does not see, so it would take the next file of that number for a socket that two
 * threads use. This turns those calls into close(). */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 6 };

typedef long syscall_cb(long number, ...);

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's name is reserved.
long syscall(long number, ...)
{
    static void *_Atomic next;
    long arguments[ARGUMENTS_MAX];
    va_list list;
    va_start(list, number);
    for (size_t i = 0; i < ARGUMENTS_MAX; i++) {
        arguments[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_close) {
        return close((int)arguments[0]);
    }
    void *symbol = atomic_load(&next);
    if (symbol == NULL) {
        symbol = dlsym(RTLD_NEXT, "syscall");
        atomic_store(&next, symbol);
    }
    syscall_cb *real = NULL;
    memcpy((void *)&real, (const void *)&symbol, sizeof symbol);
    return real(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4],
                arguments[5]);
}
