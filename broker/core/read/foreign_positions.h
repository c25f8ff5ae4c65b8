/* Positions that clients got from the broker which this group has replaced (mirror.h). They look
 * like positions of this log, so they must never be taken on trust. Loop thread only. */
#ifndef BROKER_CORE_READ_FOREIGN_POSITIONS_H
#define BROKER_CORE_READ_FOREIGN_POSITIONS_H

#include "broker/core/broker.h"
#include "common/remoting/message.h"

/* So long after the switch, a consumer may still hold a message of the source. */
enum { FOREIGN_POSITIONS_MS = 24 * 3600 * 1000 };

/* Does a decision name a half message of the source? Half offsets tell that for ever. */
bool end_is_foreign(const struct broker *broker, const struct operation_end *end);

/* Makes such a decision name the carried half message. It reads a paged row.
 * Errors: STATUS_FOREIGN_POSITION  none was carried with both its numbers; as paged_get(). */
WARN_UNUSED enum status end_translate(const struct broker *broker, struct operation_end *end);

/* Is this message, as it was read at the position that a client gave, the one that the client
 * means? `id` is the unique key or offset id that it gave too, or empty. */
bool message_is_meant(const struct broker *broker, const struct message *message, struct slice id);

/* Does this offset id name a replica of the source, at whose address no member is now? */
bool offset_id_is_foreign(const struct broker *broker, struct slice id);

/* The position here of the delayed message that a recall handle names: the handle's own, unless the
 * message was carried. It reads a paged row, whose miss shows in the scope. */
uint64_t recall_translate(const struct broker *broker, uint64_t position, uint64_t due_ms);
/* May a carried message wait although recall_translate() no longer knows it? */
bool recall_is_in_doubt(const struct broker *broker, uint64_t position);

struct mirror;
bool mirror_source_is_apache(const struct mirror *mirror);

#endif
