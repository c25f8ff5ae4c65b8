/* The judgements of `raftmq doctor`. Pure.
 *
 * Findings are a JSON array of {check, subject, status, detail, remedy}. The status is "ok" or
 * "problem", and only a problem has a remedy. */
#ifndef ADMIN_CLUSTER_FINDINGS_H
#define ADMIN_CLUSTER_FINDINGS_H

#include "common/base/buf.h"
#include "common/base/health.h"

#include <jansson.h>

/* Append a finding; it is a problem if `remedy` is not NULL. */
void findings_add(json_t *findings, const char *check, const char *subject, const char *remedy,
                  const char *format, ...) PRINTF_LIKE(5, 6);

/* Judge a response to REQUEST_RAFTMQ_DIAGNOSE, sent and received at these times of our wall clock.
 */
void findings_add_host(json_t *findings, const char *node, const json_t *host, int64_t sent_ms,
                       int64_t received_ms);

/* What to do about a broker group of this health, as static text; NULL for HEALTH_OK. */
const char *findings_health_remedy(enum health health);

/* A new object with those settings of a GET_BROKER_CONFIG response that all nodes should share. */
json_t *findings_shared_settings(struct slice text);

/* Compare an object {node: {key: text}} across nodes: one problem for each key that differs. */
void findings_compare(json_t *findings, const char *check, json_t *by_node, const char *remedy);

#endif
