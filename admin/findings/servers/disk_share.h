/* Tells when a disk is filled by something other than messages, so that nobody shortens the
 * retention in vain. Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_DISK_SHARE_H
#define ADMIN_FINDINGS_SERVERS_DISK_SHARE_H

#include <jansson.h>

/* Adds {messagesMiB, usedMiB} to each finding about a node's disk space, if messages take less than
 * a quarter of what is in use. `groups` is the result of groups_status() for all broker groups. */
void findings_add_disk_share(const json_t *groups, json_t *findings);

#endif
