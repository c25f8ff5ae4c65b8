/* The cluster record: the topology, users and settings that all broker groups share. This is what
 * the trunk wires in; README.md describes the parts. Loop thread only, unless a section says
 * otherwise.
 */
#ifndef BROKER_FEATURES_RECORD_RECORD_H
#define BROKER_FEATURES_RECORD_RECORD_H

#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "common/remoting/json_text.h"

struct acl_files;
struct metadata_ports;
struct node_board;
struct node_replicas;
struct steward;

/* --- Requests -------------------------------------------------------------------------------- */

extern const struct service cluster_service;

/* The metadata group's leader serves these. Its followers and broker groups pass them on. */
enum status process_record(struct broker *broker, struct request *request);

/* Whether the group's part in the cluster lets it serve a request.
 * Errors, with a remark: STATUS_NOT_SUPPORTED  the metadata group has no messages;
 *                        STATUS_NO_PERMISSION  a group that is being retired takes no sends. */
WARN_UNUSED enum status record_admits(const struct broker *broker, struct request *request);

enum status process_news(struct broker *broker, struct request *request);
enum status process_roster(struct broker *broker, struct request *request);
enum status process_catch_up(struct broker *broker, struct request *request);

/* Writes the member `groups`: the listed groups of the node's topology, and configured ones that
 * the topology lacks. */
void roster_put(const struct broker *broker, struct json_writer *json);

/* --- A replica that has been away (requests/catch_up.h) -------------------------------------- */

/* Whether this replica may have missed changes of users or deletions of topics. */
bool catch_up_is_behind(const struct broker *broker);
/* The host has opened the machine from a checkpoint. */
void catch_up_begin(struct broker *broker);
void catch_up_on_state(struct broker *broker);
void catch_up_on_result(struct broker *broker, const struct operation *operation);

/* Is this a replica of the cluster's only broker group that has data, and has long had no leader?
 */
bool catch_up_is_survivor(const struct broker *broker);

/* Copies the request of a local channel, and dispatches it when the replica has caught up, or
 * rejects it after leaderWaitMs. Returns STATUS_PENDING, or STATUS_NO_LEADER if too much waits. */
enum status catch_up_hold(struct broker *broker, struct request *request);

/* Is this a signed request of a local client, whose user this replica may know wrongly? */
bool user_inquiry_applies(const struct broker *broker, const struct request *request);

/* Copies the request, and dispatches it again. False if too many wait. Those that the replica's own
 * copy has `verified` have places of their own. */
WARN_UNUSED bool user_inquiry_begin(struct broker *broker, const struct request *request,
                                    bool verified);

/* --- The node's files; these block ----------------------------------------------------------- */

/* The caller frees the result. NULL if there is no usable file; one that cannot be read or decoded
 * is logged, if `log` is not NULL. */
struct topology *topology_file_load(const struct settings *settings, const struct log *log);

/* Whether the node is configured as the only member of a group, which it would found again on a new
 * disk. */
bool settings_found_alone(const struct settings *settings);

/* Whether the node may take the metadata group's ports (io/metadata_ports.h). Ask before each start
 * of that replica, on the steward's thread. `now` is in monotonic milliseconds. */
bool metadata_ports_usable(struct metadata_ports *ports, const struct group_settings *group,
                           uint64_t now);

/* --- The steward, which runs the replicas that the topology calls for; main thread ----------- */

/* Everything is borrowed for life. */
struct steward_options {
    const struct settings *settings;
    struct node_board *board;
    struct acl_files *acl_files; /* May be NULL. */
    uint64_t descriptors;        /* As in node_replicas_options. */
};

/* Load the stored topology and start the replicas; waits for no other node.
 * Errors (logged; nothing runs): as node_replicas_boot(). */
WARN_UNUSED enum status steward_start(const struct steward_options *options, struct steward **out);

/* Call after settings_reload(). */
void steward_reloaded(struct steward *steward);

/* They belong to the steward's thread; a simulator may look at them. */
const struct node_replicas *steward_replicas(const struct steward *steward);

/* Stop all replicas in an orderly way, wait for them, and free the steward. */
void steward_stop(struct steward *steward);

#endif
