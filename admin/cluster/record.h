/* Reaching the cluster record. Any broker passes a request on to the metadata group, so operators
 * need no other port. Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_RECORD_H
#define ADMIN_CLUSTER_RECORD_H

#include "admin/cluster/brokers.h"
#include "common/remoting/cluster/topology.h"

#include <jansson.h>

/* A zeroed record is empty. */
struct record {
    struct topology *topology;    /* The latest that was received. */
    json_t *status;               /* The response to RAFTMQ_CLUSTER_STATUS, after record_read(). */
    char address[HOST_TEXT_SIZE]; /* The broker that responded last. */
};

void record_close(struct record *record);

/* Take the topology that the node at `address` has stored. Reports nothing.
 * Errors: STATUS_IO, no response; otherwise the reason why it gives none. */
WARN_UNUSED enum status record_open_at(struct cli *cli, const char *address, struct record *record);
/* The same, from the first replica of the group that has one. */
enum status record_open_in(struct cli *cli, const struct broker_data *group, struct record *record);

/* Find the record that has the broker group `via`, or the only one if that is NULL. Groups that are
 * configured separately can share nameservers and have a record each. CLI_NOT_FOUND: none. */
enum cli_exit record_open(struct cli *cli, const char *via, struct record *record);

/* Send a request that is safe to repeat. It is repeated through other brokers for up to
 * `patience_ms` while the metadata group is busy or has no leader. On CLI_OK the reply is a
 * success.
 */
enum cli_exit record_call(struct cli *cli, struct record *record, const struct command *request,
                          uint64_t patience_ms, struct cli_reply *reply);

/* Update status and topology from a response to RAFTMQ_CLUSTER_STATUS; false if it is malformed. */
bool record_take_status(struct record *record, struct slice body);
/* record_call() and record_take_status(). */
enum cli_exit record_read(struct cli *cli, struct record *record, uint64_t patience_ms);

/* Longer than an election and the wait of a new leader for the nodes' reports. */
enum { RECORD_PATIENCE_MS = 30000 };

/* These borrow from record->status. */
const char *record_wait_text(const struct record *record, uint32_t operation); /* Or "". */
json_t *record_group_status(const struct record *record, const char *name);    /* Or NULL. */

/* A broker group by name, or the metadata group, which no nameserver lists. */
struct named_group {
    const struct broker_data *group; /* Borrows from the rest. */
    struct brokers brokers;
    struct broker_data metadata;
    struct broker_address addresses[MEMBERS_MAX];
    char texts[MEMBERS_MAX][HOST_TEXT_SIZE];
};

/* Always end with named_group_close(). */
enum cli_exit named_group_find(struct cli *cli, const char *name, const char *via,
                               struct named_group *found);
void named_group_close(struct named_group *found);

/* For a command's flags. */
#define RECORD_FLAG_VIA(options)                                                                   \
    {                                                                                              \
        5, "via", CLI_TEXT, "BROKER",                                                              \
            "a broker group of the cluster, if the nameservers list several",                      \
            offsetof(options, via), 0, 0                                                           \
    }

#endif
