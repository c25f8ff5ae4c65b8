/* JSON output that is shared by the summaries and the details of topics and consumer groups. Loop
 * thread only. */
#ifndef BROKER_CORE_MANAGE_SUMMARY_H
#define BROKER_CORE_MANAGE_SUMMARY_H

#include "broker/machine/machine.h"
#include "common/remoting/json_text.h"

/* Write the settings as members of an open object, under the names that the CLI shows. */
void summary_put_topic(struct json_writer *json, const struct topic *topic);
void summary_put_group(struct json_writer *json, const struct group_spec *spec);

#endif
