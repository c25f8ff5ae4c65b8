/* Writes the note of source_fence.h to all of the source's nameservers. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_NOTE_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_NOTE_H

#include "broker/features/mirror/engine/links/source.h"

enum note_kind { NOTE_FENCING, NOTE_SWITCHING, NOTE_DELETED };

/* Zeroed, it is valid. It must not move. */
struct fence_note {
    bool sent;
    struct peer peers[SOURCE_REPLICAS_MAX];
    struct call calls[SOURCE_REPLICAS_MAX];
};

void fence_note_close(struct fence_note *note);
/* TASK_DONE once a nameserver has it; TASK_FAILED if none takes it within seconds. It borrows the
 * source's side until it is closed. */
enum task fence_note_step(struct fence_note *note, struct context *context,
                          struct source_broker *source, enum note_kind kind);

#endif
