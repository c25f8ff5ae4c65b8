#include "admin/format/progress.h"

#include "admin/format/terminal.h"
#include "common/base/clock.h"
#include "common/base/utf8.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

enum {
    QUIET_MS = 2000,
    REDRAW_MS = 250,
    SLOW_REQUEST_MS = 1000,
    RESPONSE_MS = 100, /* After an interrupt, for the request that is under way. */
    TEXT_SIZE = 512,
};

static const int signals[] = {SIGINT, SIGTERM};

static struct {
    pthread_mutex_t lock;
    sem_t wake;
    pthread_t watcher;
    struct sigaction before[2];
    atomic_bool watching;
    atomic_int signal;
    bool only_reads;
    FILE *out, *err;                 /* The process's own, */
    FILE *erasing_out, *erasing_err; /* and their replacements on a terminal. */
    uint64_t began_ms;
    /* The rest is under `lock`. */
    bool busy; /* It has worked since its last output, so that was no question. */
    bool drawn;
    uint64_t printed_ms;
    uint64_t asked_ms; /* When the request to `address` was sent; 0: none is under way. */
    char address[TEXT_SIZE / 4];
    char note[TEXT_SIZE / 2];
} state = {.lock = PTHREAD_MUTEX_INITIALIZER};

static uint64_t now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* --- The line ----------------------------------------------------------------------------- */

static void erase(void)
{
    pthread_mutex_lock(&state.lock);
    if (state.drawn) {
        (void)fputs("\033[K", state.err);
    }
    state.drawn = state.busy = false;
    state.printed_ms = now_ms();
    pthread_mutex_unlock(&state.lock);
}

/* Whoever reads stdin holds its lock. Someone may be typing, also into a program before a pipe. */
static bool awaits_input(void)
{
    if (ftrylockfile(stdin) != 0) {
        return true;
    }
    funlockfile(stdin);
    return false;
}

/* Leaves the cursor at the start of the line. */
static void draw(void)
{
    char text[TEXT_SIZE];
    pid_t foreground = tcgetpgrp(fileno(state.err));
    size_t width = terminal_width(state.err);
    if (width == 0 || (foreground > 0 && foreground != getpgrp()) || awaits_input()) {
        return;
    }
    pthread_mutex_lock(&state.lock);
    uint64_t now = now_ms();
    if (state.busy && now - state.printed_ms >= QUIET_MS) {
        bool waits = state.asked_ms != 0 && now - state.asked_ms >= SLOW_REQUEST_MS;
        (void)snprintf(text, width < sizeof text ? width : sizeof text, "%u s: %s%s%s",
                       (unsigned)((now - state.began_ms) / 1000),
                       state.note[0] != '\0' ? state.note : "working",
                       waits ? "; waiting for " : "", waits ? state.address : "");
        utf8_mask_controls(text, strlen(text));
        (void)fprintf(state.err, "\r%s\033[K\r", text);
        state.drawn = true;
    }
    pthread_mutex_unlock(&state.lock);
}

static ssize_t erase_and_write(void *stream, const char *bytes, size_t size)
{
    erase();
    return fwrite(bytes, 1, size, stream) == size && fflush(stream) == 0 ? (ssize_t)size : 0;
}

static FILE *erasing(FILE *stream, int buffering)
{
    FILE *replacement = fopencookie(stream, "w", (cookie_io_functions_t){.write = erase_and_write});
    ASSERT(replacement != NULL && setvbuf(replacement, NULL, buffering, 0) == 0);
    return replacement;
}

/* --- Interrupts --------------------------------------------------------------------------- */

[[noreturn]] static void end_by_signal(int unused)
{
    (void)unused;
    (void)raise(state.signal);
    _exit(128 + state.signal); // A container's first process survives that signal.
}

static void on_signal(int number)
{
    state.signal = number;
    (void)signal(SIGPIPE, SIG_IGN);       // Ctrl-C also ends the reader of the output.
    (void)signal(SIGALRM, end_by_signal); // A write blocks if nobody reads the output.
    alarm(1);
    sem_post(&state.wake);
}

/* Stops the calling thread for good after an interrupt. */
static void yield_to_interrupt(void)
{
    while (state.signal != 0) {
        pause();
    }
}

static void report_interrupt(void)
{
    char text[TEXT_SIZE];
    erase();
    pthread_mutex_lock(&state.lock);
    bool unanswered = !state.only_reads && state.asked_ms != 0;
    (void)snprintf(text, sizeof text, "%s%s%s%s%s", state.note[0] != '\0' ? "; " : "", state.note,
                   state.only_reads ? "; this command has changed nothing" : "",
                   unanswered ? "; a request may still take effect at " : "",
                   unanswered ? state.address : "");
    pthread_mutex_unlock(&state.lock);
    utf8_mask_controls(text, strlen(text));
    (void)fprintf(state.err, "raftmq: interrupted%s\n",
                  text[0] != '\0' ? text : "; what it has done so far stays");
    (void)fflush(state.erasing_out != NULL ? state.erasing_out : state.out);
}

static void *watch(void *unused)
{
    while (state.watching && state.signal == 0) {
        draw();
        uint64_t until_ms = now_ms() + REDRAW_MS;
        sem_clockwait(
            &state.wake, CLOCK_MONOTONIC,
            &(struct timespec){(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000});
    }
    if (state.signal != 0) {
        usleep(RESPONSE_MS * 1000);
        report_interrupt();
        end_by_signal(0);
    }
    return unused;
}

/* --- The command -------------------------------------------------------------------------- */

void progress_begin(struct cli *cli, bool only_reads)
{
    state.only_reads = only_reads;
    state.began_ms = state.printed_ms = now_ms();
    state.note[0] = '\0';
    state.out = cli->out;
    state.err = cli->err;
    if (terminal_width(cli->err) > 0) {
        cli->out = state.erasing_out =
            erasing(cli->out, isatty(fileno(cli->out)) ? _IOLBF : _IOFBF);
        cli->err = state.erasing_err = erasing(cli->err, _IONBF);
        terminal_alias(cli->out, cli->err, fileno(state.out), fileno(state.err));
    }
    sem_init(&state.wake, 0, 0);
    state.watching = true;
    ASSERT(pthread_create(&state.watcher, NULL, watch, NULL) == 0);
    // A second signal ends the process at once. A shell's background job ignores SIGINT.
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
    for (size_t i = 0; i < 2; i++) {
        sigaction(signals[i], NULL, &state.before[i]);
        sigaction(signals[i], state.before[i].sa_handler == SIG_IGN ? NULL : &action, NULL);
    }
}

/* The replaced streams stay open, since copies of `cli` may have them. */
void progress_end(struct cli *cli)
{
    if (!atomic_exchange(&state.watching, false)) {
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        sigaction(signals[i], &state.before[i], NULL);
    }
    sem_post(&state.wake);
    pthread_join(state.watcher, NULL);
    (void)fflush(state.erasing_out != NULL ? state.erasing_out : state.err);
    erase();
    cli->out = state.out;
    cli->err = state.err;
}

void progress_note(const char *format, ...)
{
    if (!state.watching) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    pthread_mutex_lock(&state.lock);
    (void)vsnprintf(state.note, sizeof state.note, format, arguments);
    state.busy = true;
    pthread_mutex_unlock(&state.lock);
    va_end(arguments);
}

void progress_request(const char *address)
{
    if (!state.watching) {
        return;
    }
    yield_to_interrupt();
    pthread_mutex_lock(&state.lock);
    (void)snprintf(state.address, sizeof state.address, "%s",
                   address != NULL ? address : "a nameserver");
    state.asked_ms = now_ms();
    state.busy = true;
    pthread_mutex_unlock(&state.lock);
}

void progress_response(void)
{
    if (state.watching) {
        pthread_mutex_lock(&state.lock);
        state.asked_ms = 0;
        pthread_mutex_unlock(&state.lock);
    }
}

void progress_give_way(void)
{
    erase();
    yield_to_interrupt();
}
