/* Stores the source's old settings at all of its nameservers, as source_fence.h describes, so that
 * an operator can lift the fence without this group. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_NOTE_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_NOTE_H

#include "broker/features/mirror/engine/links/source.h"

enum note_kind { NOTE_FENCING, NOTE_SWITCHING, NOTE_DELETED };

/* A zeroed struct is valid. It must not move in memory. */
struct fence_note {
    bool sent;
    struct peer peers[SOURCE_REPLICAS_MAX];
    struct call calls[SOURCE_REPLICAS_MAX];
};

void fence_note_close(struct fence_note *note);
/* Writes or deletes the note. Returns TASK_DONE once one nameserver has accepted that, and
 * TASK_FAILED if none does within seconds. Borrows source->side until fence_note_close(). */
enum task fence_note_step(struct fence_note *note, struct context *context,
                          struct source_broker *source, enum note_kind kind);

#endif
