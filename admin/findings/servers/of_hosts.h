/* Findings about hosts that need a measurement (clock, disk, file descriptors) or a comparison of
 * the nodes (settings, versions). */
#ifndef ADMIN_FINDINGS_SERVERS_OF_HOSTS_H
#define ADMIN_FINDINGS_SERVERS_OF_HOSTS_H

#include "admin/cli.h"
#include "admin/findings/base/survey.h"

/* Asks each node that responded to measure its clock, disk and descriptors, and compares the nodes'
 * settings. It prints no error if a request fails. */
void host_findings(const struct cli *cli, const json_t *groups, json_t *findings);

/* Judges a node's response to REQUEST_RAFTMQ_DIAGNOSE. `sent_ms` and `received_ms` are times on
 * this machine's wall clock. Pure. */
void host_judge(json_t *findings, const struct sighting *at, const json_t *measured,
                int64_t sent_ms, int64_t received_ms);

/* Adds a finding if the nodes run different versions. Pure. */
void version_findings(const json_t *groups, json_t *findings);

#endif
