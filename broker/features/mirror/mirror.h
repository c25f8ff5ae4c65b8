/* Mirrors and standbys: a broker group copies another broker, and then takes its place. This is
 * what the trunk wires in; README.md describes the parts. Loop thread only, unless a section says
 * otherwise. */
#ifndef BROKER_FEATURES_MIRROR_MIRROR_H
#define BROKER_FEATURES_MIRROR_MIRROR_H

#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "broker/features/mirror/engine/stats.h"

struct group_host;
struct mirror_thread;
struct node_board;
struct standby_call;
struct standby_host;

/* --- Requests -------------------------------------------------------------------------------- */

extern const struct service mirror_service;

/* Rejects, with a remark, what a mirror or a fenced group does not serve. Apply has the last word.
 * Errors: STATUS_MIRRORING, STATUS_FENCED, STATUS_MIRROR_PHASE. */
WARN_UNUSED enum status mirror_admits(const struct broker *broker, struct request *request);

/* The members of a standby whose copies keep up, and those that are known to be behind, by the
 * engine's report. False if none is recent. */
bool mirror_copy_holders(const struct broker *broker, struct node_set *holders,
                         struct node_set *behind);

/* The handlers that the request table names (common/remoting/mirror/mirror_protocol.h). */
enum status process_mirror_control(struct broker *broker, struct request *request);
enum status process_mirror_status(struct broker *broker, struct request *request);
enum status process_mirror_source(struct broker *broker, struct request *request);
enum status process_mirror_step(struct broker *broker, struct request *request);
enum status process_mirror_report(struct broker *broker, struct request *request);
enum status process_mirror_fence(struct broker *broker, struct request *request);
enum status process_mirror_import(struct broker *broker, struct request *request);
enum status process_mirror_carry(struct broker *broker, struct request *request);
enum status process_mirror_queues(struct broker *broker, struct request *request);
enum status process_mirror_carried(struct broker *broker, struct request *request);
enum status process_mirror_trim(struct broker *broker, struct request *request);
enum status process_log_read(struct broker *broker, struct request *request);
enum status process_standby(struct broker *broker, struct request *request);
enum status process_mirror_pending(struct broker *broker, struct request *request);

/* --- The copy of a source's log that each member of a standby keeps -------------------------- */

/* The port `standby` of a group_host. Creates host->standby at the first request. */
enum status standby_host_serve(void *context, struct request *request,
                               const struct standby_call *call, struct slice bytes);

/* These accept NULL. */
void standby_host_tick(struct standby_host *standby, uint64_t now_ms);
/* Cancels the jobs, which end while the loop runs. */
void standby_host_stop(struct standby_host *standby);
/* Once the loop has ended, and before the store closes. Blocks. */
void standby_host_free(struct standby_host *standby);

/* These two are for a group that is closed. After the second, its next opening takes the copy as
 * its own log. Errors: STATUS_IO. */
bool shadow_is_ready(const char *directory);
WARN_UNUSED enum status shadow_take_over(const char *directory);

/* --- The engine that does the copying; main thread ------------------------------------------- */

/* Borrows settings, board and stats (which may be NULL) for life.
 * Errors (logged; *out is NULL): STATUS_INVALID_ARGUMENT if a TLS file cannot be used. */
WARN_UNUSED enum status mirror_thread_start(const struct settings *settings,
                                            struct node_board *board, struct mirror_stats *stats,
                                            struct mirror_thread **out);

/* Before the broker groups stop. Accepts NULL. */
void mirror_thread_stop(struct mirror_thread *service);

#endif
