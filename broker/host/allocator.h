/* Tunes glibc's allocator for a node. Other C libraries are left alone, and so is whatever the
 * operator has set in the environment. Main thread. */
#ifndef BROKER_HOST_ALLOCATOR_H
#define BROKER_HOST_ALLOCATOR_H

#include "broker/core/config/settings.h"

#include <signal.h>

/* Call before any other thread starts. */
void allocator_tune(const struct settings *settings);
/* Waits a second for one of these blocked signals, and returns it or 0. By counting in *waited_s,
 * it gives free memory back to the kernel once a minute, which may make other threads wait for
 * their malloc arena. */
int allocator_await_signal(const sigset_t *signals, unsigned *waited_s);

#endif
