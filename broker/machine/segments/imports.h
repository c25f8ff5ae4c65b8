/* Messages that a mirror or `restore topic` imports keep their store times, but retention counts
 * their age from the import. From feature level 5 on, each topic records its last import. Below
 * that level, every topic counts as imported up to the broker group's last import. Loop thread
 * only. */
#ifndef BROKER_MACHINE_SEGMENTS_IMPORTS_H
#define BROKER_MACHINE_SEGMENTS_IMPORTS_H

#include "broker/machine/machine.h"

struct last_import {
    uint64_t end;     /* No message of the topic at or above this position was imported. */
    uint64_t time_ms; /* The log time of the import; UINT64_MAX if it is not known. */
};

struct last_import topic_last_import(const struct machine *machine, const struct topic *topic);
/* Returns the time from which retention counts a message's age. For an imported message, this is an
 * upper bound on the time of its import. */
uint64_t topic_logged_ms(const struct machine *machine, const struct topic *topic,
                         const struct index_entry *entry);

/* For apply: records that the topic imported a message that ends at position `end`. */
void topic_note_import(struct machine *machine, struct topic *topic, uint64_t end);
/* For apply, when the group reaches feature level 5: gives every topic the group's last import as
 * its own. */
void imports_begin(struct machine *machine);

#endif
