/* The host's part of access control: the rules of the ACL files, and connections that have not
 * authenticated. Loop thread only. */
#ifndef BROKER_HOST_CLIENTS_GROUP_ACCESS_H
#define BROKER_HOST_CLIENTS_GROUP_ACCESS_H

#include "broker/host/clients/acl_files.h"
#include "common/net/conn.h"

struct group_host;

struct group_access {
    struct conn_gate gate;
    struct acl_files *files; /* The node's ACL files; NULL if it has none. */
    /* This group's reference to the current rules, or NULL. It outlasts a resync. */
    struct acl_rules *rules;
    uv_work_t reload;
};

/* Call before the first client is accepted. */
void group_access_open(struct group_host *host);
/* Call on each tick. Adopts new ACL rules, and closes connections that have not authenticated in
 * time. */
void group_access_tick(struct group_host *host, uint64_t now);
/* Call after the group's loop has ended for good. */
void group_access_close(struct group_host *host);

#endif
