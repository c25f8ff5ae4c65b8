/* Watches applications for mistakes, such as stuck consumers or unanswered transactions (decision
 * 0121). The leader follows consumers' offsets in the background. On request, a "survey" examines
 * them and the other state, and writes a report of observations. Not replicated. Loop thread
 * only. */
#ifndef BROKER_CORE_OBSERVE_OBSERVE_SERVICE_H
#define BROKER_CORE_OBSERVE_OBSERVE_SERVICE_H

#include "broker/core/service.h"
#include "common/base/buf.h"

extern const struct service observe_service;

/* Appends a report (common/remoting/diagnosis/observations.h). Its member `leads` says whether it
 * covers the whole broker group. Changes nothing, and must run within store_attempt(). */
void observe_report(struct broker *broker, struct buf *out);
/* The same with the rejections that have lasted so long, as FIELD_LASTING asks. */
void observe_report_lasting(struct broker *broker, uint64_t lasting_ms, struct buf *out);
/* The same within a scope (survey.h), which may be NULL. */
struct survey_scope;
void observe_report_within(struct broker *broker, const struct survey_scope *scope,
                           struct buf *out);

#endif
