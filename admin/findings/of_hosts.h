/* What only a measurement or a comparison of the nodes shows. */
#ifndef ADMIN_FINDINGS_OF_HOSTS_H
#define ADMIN_FINDINGS_OF_HOSTS_H

#include "admin/cli.h"
#include "admin/findings/survey.h"

/* Has each node that responded measure its clock, disk and descriptors, and compares their
 * settings. Reports no failure. */
void host_findings(const struct cli *cli, const json_t *groups, json_t *findings);

/* Judges a response to REQUEST_RAFTMQ_DIAGNOSE, sent and received at these times of our wall clock.
 * Pure. */
void host_judge(json_t *findings, const struct sighting *at, const json_t *measured,
                int64_t sent_ms, int64_t received_ms);

/* Pure. */
void version_findings(const json_t *groups, json_t *findings);

#endif
