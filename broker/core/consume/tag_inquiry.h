/* Handles RAFTMQ_ASK_TAGS (docs/reference/requests.md).
 *
 * A Go push consumer drops what its own tags exclude. It may change them while it runs, and then
 * neither its pulls nor a heartbeat tell that for up to 30 s. So whoever judges a fate has the
 * broker ask such consumers first. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_TAG_INQUIRY_H
#define BROKER_CORE_CONSUME_TAG_INQUIRY_H

#include "broker/core/channel/request.h"

/* Needs no closing, because each inquiry ends when the broker closes its calls to clients. */
struct tag_inquiries {
    struct list waiting; /* Those without a response yet, the oldest first. */
    size_t calls;        /* To consumers, also of inquiries that have had their response. */
};

/* Responds to the inquiries that have waited for INQUIRY_HOLD_MS. `now_ms` is monotonic. */
void tag_inquiries_tick(struct broker *broker, uint64_t now_ms);

#endif
