/* Messages that a mirror or `restore topic` has brought keep their store times, but age from their
 * import. From feature level 5 on, each topic knows its last import; below it, every topic counts
 * as imported up to the group's last one. Loop thread only. */
#ifndef BROKER_MACHINE_SEGMENTS_IMPORTS_H
#define BROKER_MACHINE_SEGMENTS_IMPORTS_H

#include "broker/machine/machine.h"

struct last_import {
    uint64_t end;     /* No message of the topic from this position on was imported. */
    uint64_t time_ms; /* The log's; UINT64_MAX if it is not known. */
};

struct last_import topic_last_import(const struct machine *machine, const struct topic *topic);
/* The time from which a message of the topic ages; for an imported one, a bound from above. */
uint64_t topic_logged_ms(const struct machine *machine, const struct topic *topic,
                         const struct index_entry *entry);

/* For apply: the topic has got a message that ends at that position. */
void topic_note_import(struct machine *machine, struct topic *topic, uint64_t end);
/* For apply, once the group has reached feature level 5. */
void imports_begin(struct machine *machine);

#endif
