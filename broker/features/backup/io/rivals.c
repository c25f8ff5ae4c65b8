#include "broker/features/backup/io/rivals.h"

bool writer_is_forgotten(const struct machine_backup *known, struct backup_writer writer)
{
    return known->writer_count == BACKUP_WRITERS_MAX && writer.index < known->writers[0].index;
}

void rivals_note(struct rivals *rivals, struct backup_writer writer, uint64_t index, uint64_t term)
{
    const struct machine_backup *known = rivals->known;
    uint64_t at = 0;
    while (at < known->writer_count &&
           (known->writers[at].id != writer.id || known->writers[at].index != writer.index)) {
        at++;
    }
    if (at == known->writer_count) {
        rivals->found |= !writer_is_forgotten(known, writer);
    } else if (at + 1 < known->writer_count && index >= known->writers[at + 1].index) {
        // The leader uploaded entries beyond the point at which the local log says that it was
        // replaced.
        rivals->found = true;
    } else if (index > rivals->reached[at].index) {
        rivals->reached[at].index = index;
        rivals->reached[at].term = term;
    }
}

bool rivals_exist(const struct rivals *rivals, uint64_t (*term_of)(void *context, uint64_t index),
                  void *context)
{
    bool found = rivals->found;
    for (uint64_t i = 0; i < rivals->known->writer_count; i++) {
        uint64_t index = rivals->reached[i].index;
        uint64_t term = index == 0 ? 0 : term_of(context, index);
        found |= term != 0 && term != rivals->reached[i].term;
    }
    return found;
}
