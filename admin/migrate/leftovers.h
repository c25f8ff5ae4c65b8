/* Reports what consumers would miss if one of a migration's two clusters stopped now. It changes
 * nothing. */
#ifndef ADMIN_MIGRATE_LEFTOVERS_H
#define ADMIN_MIGRATE_LEFTOVERS_H

#include "admin/migrate/sides.h"

/* Reads all brokers of one cluster. On success *report is a new object:
 *
 *   empty    true if no broker is writable or has messages that are unread or still waiting
 *   brokers  {broker, writable, unread, unconsumed, halves, expired, delays, timers, pops, stored}
 *   lags     {broker, group, topic, unread}
 *
 * `stored` rises with each message that enters a queue. `unconsumed` counts messages in topics
 * where no consumer group has offsets. No consumer waits for those or for expired half messages, so
 * they do not count for `empty`. A failure is reported to the operator. */
enum cli_exit leftovers_read(struct cli *cli, struct side *side, json_t **report);

#endif
