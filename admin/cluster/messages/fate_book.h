/* Reads the facts from which fate.h tells what a consumer group has done with a topic's messages.
 *
 * The facts come from several requests, while messages move on. So the book reads the group's
 * progress first, and then follows a message's way: half messages, delays, queues. Whatever the
 * progress has passed has then left its next copy where the book will look.
 *
 * Nothing is reported; a failure makes the verdicts unknown. Once a book is read, several threads
 * may ask it. */
#ifndef ADMIN_CLUSTER_MESSAGES_FATE_BOOK_H
#define ADMIN_CLUSTER_MESSAGES_FATE_BOOK_H

#include "admin/cluster/brokers.h"
#include "admin/cluster/messages/fate.h"

struct fate_book;

struct fate_scope {
    const char *topic;
    const char *group; /* A valid name. */
    const struct broker_data *const *brokers;
    size_t broker_count;
    const char *trouble; /* NULL, or why `brokers` are not all. */
    int64_t since_ms;    /* No message that is asked for is older; 0 if that is not known. */
    size_t listed_max;   /* The most transactions or delayed messages to read of each list. */
};

/* Borrows what `scope` points to. */
struct fate_book *fate_book_open(const struct cli *cli, const struct fate_scope *scope);
void fate_book_close(struct fate_book *book);

/* Whether a broker group has the topic, and whether the group subscribes to it in one. Both hold if
 * that is not known. */
bool fate_book_has_topic(const struct fate_book *book);
bool fate_book_has_subscription(const struct fate_book *book);
/* NULL, or why no verdict can be final. */
const char *fate_book_trouble(const struct fate_book *book);
/* NULL, or the remark with which a broker has denied access to the group's progress. */
const char *fate_book_denial(const struct fate_book *book);

/* `message` is a visible one, as a row of lookup.h. */
struct verdict fate_of_message(struct fate_book *book, const json_t *message);

/* Reads the topic's half messages and delayed messages, which fate_of_name() needs. */
void fate_book_read_hidden(struct fate_book *book);
/* Judges all attempts with this key or name, and returns the verdict that speaks for them. Sets
 * *visible to the number of those that consumers can get. */
struct verdict fate_of_name(struct fate_book *book, const char *name, size_t *visible);

#endif
