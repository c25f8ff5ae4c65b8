/* Turns the observations of replicas and nameservers (common/remoting/diagnosis/observations.h)
 * into findings. One mistake that several of them see is one finding. Pure; any thread. */
#ifndef ADMIN_FINDINGS_APPLICATION_JUDGE_H
#define ADMIN_FINDINGS_APPLICATION_JUDGE_H

#include <jansson.h>
#include <stdbool.h>

enum { APPLICATION_SUBJECTS_MAX = 50 }; /* Of one code; further ones are left out. */

/* Borrows all. */
struct application_facts {
    const json_t *reports; /* An array; a replica's report also has `broker`, its group's name. */
    size_t broker_count;   /* Broker groups of the cluster, also those that gave no report. */
    const json_t *topics;  /* The names of all topics, as keys; NULL if they are not known. */
};

/* Whether the leader of every broker group has reported. */
bool application_facts_complete(const struct application_facts *facts);

/* Whether `topics` would make a difference. */
bool application_facts_need_topics(const struct application_facts *facts);

void application_judge(const struct application_facts *facts, json_t *findings);

#endif
