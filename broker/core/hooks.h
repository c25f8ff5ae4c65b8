/* All that the trunk's request handlers ask of the add-ons (broker/features/README.md). The add-ons
 * define these functions. Each comment says what a broker group gets that does not use the add-on,
 * so a reader of the trunk need not look further. Loop thread only. */
#ifndef BROKER_CORE_HOOKS_H
#define BROKER_CORE_HOOKS_H

#include "broker/machine/consumers/pops.h"
#include "broker/machine/hooks.h"
#include "broker/machine/store_access.h"

struct broker;
struct lite_reader;
struct request;
struct send_header;

/* --- Mirror: without one, every question gives false and every position stays as it is ----- */

/* Whether the group holds a copy of an Apache broker, and has not switched yet. */
bool mirror_copies_apache(const struct broker *broker);
/* Whether the request comes from the engine of the group's running mirror. */
bool mirror_is_asking(const struct broker *broker, const struct request *request);
/* The same, if a super user has also chosen the mirror's source. Otherwise whoever may start a
 * mirror could bring in a super user of their own. */
bool mirror_acts_as_super(const struct broker *broker, const struct request *request);

/* After a switch, clients still hold positions that the source gave them. These look like positions
 * of this log, so the handlers check each one. */

/* Whether a commit or rollback names a half message of the source. */
bool end_is_foreign(const struct broker *broker, const struct operation_end *end);
/* Makes such a decision name the copy of that half message. It reads a paged row.
 * Errors: STATUS_FOREIGN_POSITION  no copy has both its position and offset; as paged_get(). */
WARN_UNUSED enum status end_translate(const struct broker *broker, struct operation_end *end);
/* Whether the message at the position that a client gave is the one that the client means. `id` is
 * the unique key or offset id that it gave too, or empty. True in a group that has had neither a
 * mirror nor a fork. */
bool message_is_meant(const struct broker *broker, const struct message *message, struct slice id);
/* Whether an offset id names a replica of the source, at whose address no member is now. */
bool offset_id_is_foreign(const struct broker *broker, struct slice id);
/* The position in this log of the delayed message that a recall handle names. It reads a paged row,
 * whose miss shows in the index scope. */
uint64_t recall_translate(const struct broker *broker, uint64_t position, uint64_t due_ms);
/* Whether a delayed message of the source may still wait although recall_translate() has lost it.
 */
bool recall_is_in_doubt(const struct broker *broker, uint64_t position);

/* --- Record ------------------------------------------------------------------------------- */

/* Whether this broker group has copied all the items of the cluster record. False without one. */
bool record_is_current(const struct broker *broker);

/* --- Tiering: without packs, a scan is a plain read and there is nothing to fetch ----------- */

/* machine_queue_read() for a consumer, within an attempt (read/store_reads.h). It also reads ahead
 * in packs. A scan that has `advanced` does not wait for a pack, and gets no entry instead. */
WARN_UNUSED enum status queue_scan(struct broker *broker, const struct queue *queue, int64_t offset,
                                   bool advanced, uint32_t max, struct index_entry *entries,
                                   uint32_t *count);
/* Loads the index entries in packs that the last attempt missed. True: done() is called later.
 * `held` is the bytes that the waiting request takes. All three accept a NULL fetch. */
bool block_fetch_start(struct broker *broker, struct block_fetch *fetch, size_t held,
                       void (*done)(struct broker *broker, void *context), void *context);
size_t block_fetch_size(const struct block_fetch *fetch);
void block_fetch_free(struct block_fetch *fetch);

/* --- Lite topics and LMQs: ordinary topics and messages pass unchanged ---------------------- */

/* Whether the properties of a message name a lite topic or an LMQ. */
bool send_lite_asked(struct slice properties);
/* Fills in the lite queues that a message enters besides its own queue. They borrow from the
 * header. `names` stays empty for an ordinary message, and for a delayed one, whose LMQs apply
 * finds later. Errors, with a remark: STATUS_MESSAGE_ILLEGAL, STATUS_TOPIC_UNKNOWN, STATUS_DENIED.
 */
WARN_UNUSED enum status send_lite_read(struct broker *broker, struct request *request,
                                       const struct send_header *header, bool half, bool delayed,
                                       struct operation_lite *lite);
/* Checks the name of a topic that does not exist yet. STATUS_EXISTS: the topic would hide an LMQ.
 * Other errors are those of a store read, so call it before the request has any effect. */
WARN_UNUSED enum status new_topic_check_lmq(const struct machine *machine, struct slice topic);

/* A replayed message of a lite topic waits in its group's retry topic, and only the client that
 * reads that lite topic may get it. This gives the mark with which a pop must release a stored
 * message instead of delivering it, or 0 if the reader may have it. */
uint64_t lite_replay_mark(const struct broker *broker, struct slice group,
                          const struct lite_reader *reader, struct slice stored);
/* Adds the marked messages of a retry queue that are due for this reader to due[0, count), up to
 * max, and returns the new count. `origin` is pop_origin() of the parent. `reader` may be NULL. */
uint32_t lite_replays_due(const struct broker *broker, struct slice group, struct slice topic,
                          int32_t queue_id, uint64_t origin, const struct lite_reader *reader,
                          uint32_t max, struct machine_popped *due, uint32_t count);

/* How far a consumer group has got with one message of a lite topic. */
struct lite_progress {
    const char *state; /* Static text: "gone", "passed", "acknowledged" or "ahead". */
    bool connected;    /* A client of the group reads the lite topic. */
    bool popped;       /* The three below describe its last delivery. */
    uint32_t deliveries;
    uint64_t pop_ms;
    uint64_t due_ms;
};
/* A failed read of the store shows in the index scope. */
struct lite_progress lite_progress_of(const struct machine *machine, struct slice parent,
                                      struct slice name, struct slice group, uint64_t position);

#endif
