#include "common/http/deadlines.h"

#include "common/base/buf.h"
#include "common/base/clock.h"
#include "common/base/list.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>

enum { RECEIVE_MS = 5000, SEND_MS = 30000 };

struct deadlines {
    pthread_mutex_t lock;
    pthread_cond_t stop;
    pthread_t thread;
    bool stopping;
    size_t crowd;
    struct list all;
};

struct deadline {
    struct list link;
    struct deadlines *owner;
    int socket;
    enum http_phase phase;
    uint64_t due_ms; /* When the connection is shut down; UINT64_MAX: never. */
};

static void enter_locked(struct deadline *deadline, enum http_phase phase)
{
    uint64_t now = clock_monotonic_ms(clock_system());
    if (deadline->phase == HTTP_SHUT_DOWN) {
        return;
    }
    deadline->phase = phase;
    deadline->due_ms = phase == HTTP_RECEIVING ? now + RECEIVE_MS
                       : phase == HTTP_SENDING ? now + SEND_MS
                                               : UINT64_MAX;
    if (phase == HTTP_SHUT_DOWN) {
        shutdown(deadline->socket, SHUT_RDWR);
    }
}

static void *watch(void *context)
{
    struct deadlines *deadlines = context;
    pthread_mutex_lock(&deadlines->lock);
    while (!deadlines->stopping) {
        uint64_t now = clock_monotonic_ms(clock_system());
        LIST_FOREACH(at, &deadlines->all)
        {
            struct deadline *deadline = CONTAINER_OF(at, struct deadline, link);
            if (deadline->due_ms <= now) {
                enter_locked(deadline, HTTP_SHUT_DOWN);
            }
        }
        const struct timespec next = {.tv_sec = (time_t)(now / 1000 + 1)};
        pthread_cond_clockwait(&deadlines->stop, &deadlines->lock, CLOCK_MONOTONIC, &next);
    }
    pthread_mutex_unlock(&deadlines->lock);
    return NULL;
}

struct deadlines *deadlines_new(size_t crowd)
{
    struct deadlines *deadlines = mem_zalloc(sizeof *deadlines);
    deadlines->crowd = crowd;
    list_init(&deadlines->all);
    pthread_mutex_init(&deadlines->lock, NULL);
    pthread_cond_init(&deadlines->stop, NULL);
    int failed = pthread_create(&deadlines->thread, NULL, watch, deadlines);
    ASSERT(failed == 0);
    return deadlines;
}

void deadlines_free(struct deadlines *deadlines)
{
    pthread_mutex_lock(&deadlines->lock);
    deadlines->stopping = true;
    pthread_cond_signal(&deadlines->stop);
    pthread_mutex_unlock(&deadlines->lock);
    pthread_join(deadlines->thread, NULL);
    pthread_cond_destroy(&deadlines->stop);
    pthread_mutex_destroy(&deadlines->lock);
    free(deadlines);
}

static void evict_if_crowded(struct deadlines *deadlines)
{
    size_t open = 0;
    struct deadline *soonest = NULL;
    LIST_FOREACH(at, &deadlines->all)
    {
        struct deadline *deadline = CONTAINER_OF(at, struct deadline, link);
        open += deadline->phase != HTTP_SHUT_DOWN;
        if (deadline->due_ms < (soonest == NULL ? UINT64_MAX : soonest->due_ms)) {
            soonest = deadline;
        }
    }
    if (open >= deadlines->crowd && soonest != NULL) {
        enter_locked(soonest, HTTP_SHUT_DOWN);
    }
}

struct deadline *deadline_add(struct deadlines *deadlines, int socket)
{
    struct deadline *deadline = mem_alloc(sizeof *deadline);
    *deadline = (struct deadline){.owner = deadlines, .socket = socket};
    pthread_mutex_lock(&deadlines->lock);
    evict_if_crowded(deadlines);
    enter_locked(deadline, HTTP_RECEIVING);
    list_append(&deadlines->all, &deadline->link);
    pthread_mutex_unlock(&deadlines->lock);
    return deadline;
}

void deadline_enter(struct deadline *deadline, enum http_phase phase)
{
    pthread_mutex_lock(&deadline->owner->lock);
    enter_locked(deadline, phase);
    pthread_mutex_unlock(&deadline->owner->lock);
}

void deadline_remove(struct deadline *deadline)
{
    pthread_mutex_lock(&deadline->owner->lock);
    list_remove(&deadline->link);
    pthread_mutex_unlock(&deadline->owner->lock);
    free(deadline);
}
