/* The poller for Linux: an epoll set that contains each loop's own epoll set. */
#include "common/base/buf.h"
#include "common/base/check.h"
#include "common/loops/poller.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

static const uint32_t NO_TAG = UINT32_MAX;

struct poller {
    int set;
    int waker;
    int timer;
};

static int checked(int result)
{
    if (result < 0) {
        FATAL("cannot wait for events: %s; check the limits on memory and open files",
              strerror(errno));
    }
    return result;
}

static void control(struct poller *poller, int operation, int fd, uint32_t mode, uint32_t tag)
{
    struct epoll_event event = {.events = EPOLLIN | mode, .data.u32 = tag};
    checked(epoll_ctl(poller->set, operation, fd, &event));
}

struct poller *poller_new(void)
{
    struct poller *poller = mem_alloc(sizeof *poller);
    poller->set = checked(epoll_create1(EPOLL_CLOEXEC));
    poller->waker = checked(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    poller->timer = checked(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK));
    // Edge-triggered, so each write and each expiry wakes a waiter although neither descriptor is
    // ever read.
    control(poller, EPOLL_CTL_ADD, poller->waker, EPOLLET, NO_TAG);
    control(poller, EPOLL_CTL_ADD, poller->timer, EPOLLET, NO_TAG);
    return poller;
}

void poller_free(struct poller *poller)
{
    close(poller->timer);
    close(poller->waker);
    close(poller->set);
    free(poller);
}

void poller_add(struct poller *poller, uv_loop_t *loop, uint32_t tag)
{
    control(poller, EPOLL_CTL_ADD, uv_backend_fd(loop), EPOLLONESHOT, tag);
}

void poller_renew(struct poller *poller, uv_loop_t *loop, uint32_t tag)
{
    control(poller, EPOLL_CTL_MOD, uv_backend_fd(loop), EPOLLONESHOT, tag);
}

void poller_remove(struct poller *poller, uv_loop_t *loop)
{
    control(poller, EPOLL_CTL_DEL, uv_backend_fd(loop), 0, NO_TAG);
}

size_t poller_wait(struct poller *poller, bool block, uint32_t tags[POLLER_EVENTS_MAX])
{
    struct epoll_event events[POLLER_EVENTS_MAX];
    int count = epoll_wait(poller->set, events, POLLER_EVENTS_MAX, block ? -1 : 0);
    count = count < 0 && errno == EINTR ? 0 : checked(count);
    size_t found = 0;
    for (int i = 0; i < count; i++) {
        if (events[i].data.u32 != NO_TAG) {
            tags[found++] = events[i].data.u32;
        }
    }
    return found;
}

void poller_wake(struct poller *poller)
{
    checked(eventfd_write(poller->waker, 1));
}

void poller_wake_at(struct poller *poller, uint64_t due_ms)
{
    const struct itimerspec when = {.it_value = {.tv_sec = (time_t)(due_ms / 1000),
                                                 .tv_nsec = (long)(due_ms % 1000) * 1000000}};
    checked(timerfd_settime(poller->timer, TFD_TIMER_ABSTIME, &when, NULL));
}
