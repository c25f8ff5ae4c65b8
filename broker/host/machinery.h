/* What the groups of a node share (docs/decisions/0080): the threads that run their loops. Main
 * thread, unless stated. */
#ifndef BROKER_HOST_MACHINERY_H
#define BROKER_HOST_MACHINERY_H

#include "common/loops/loop_pool.h"

struct machinery;

struct machinery *machinery_start(void);
/* After the last group has been joined. */
void machinery_stop(struct machinery *machinery);

/* Any thread. */
struct loop_pool *machinery_pool(const struct machinery *machinery);

#endif
