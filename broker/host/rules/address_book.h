/* Decides between a node's address in `nodes` and its address in the topology: the later change
 * wins.
 *
 * A node that moves reports its new address, and the record hands that to nodes whose `nodes` is
 * outdated. But a cloned host has an edited `nodes` and the original cluster's topology, whose
 * addresses it must never dial. So a node remembers its last `nodes`, and an entry that has changed
 * since overrules the address that was then recorded. Pure; any thread. */
#ifndef BROKER_HOST_RULES_ADDRESS_BOOK_H
#define BROKER_HOST_RULES_ADDRESS_BOOK_H

#include "broker/core/config/settings_nameservers.h"

enum { ADDRESS_BOOK_TEXT_MAX = (NODE_ID_MAX + NAMESERVERS_MAX) * (2 * HOST_TEXT_SIZE + 16) };

/* Raft addresses, by node id. Port 0: none. Zero is the book of a node that has none. */
struct address_book {
    struct address_entry {
        struct host configured;
        struct host overruled;
    } nodes[NODE_ID_MAX + 1];
    struct nameserver_list nameservers;
};

/* Before address_book_update(). If every node in `nodes` has a new address, this host may be a
 * clone, which must not dial the recorded address of a node that `nodes` lacks. Returns such a
 * node, or 0. Where `nodes` lists no other node, only namesrvAddr tells a clone from a move: a
 * clone's has nameservers that neither the book nor the topology knows. */
unsigned address_book_find_unlisted(const struct address_book *book,
                                    const struct settings *settings, const struct topology *stored);

/* At a start: brings the book up to date with `nodes`. `stored` is the node's topology, or NULL.
 * Returns whether the book has changed. */
bool address_book_update(struct address_book *book, const struct settings *settings,
                         const struct topology *stored);

/* Ends each overruling whose address the record has changed since, so that a node can return to it.
 * `recorded` must come from the metadata group itself: another node's topology, and so a stored
 * one, may have passed address_book_apply(). Returns whether the book has changed. */
bool address_book_follow(struct address_book *book, const struct topology *recorded);

/* Replaces the topology's overruled addresses by the configured ones. Returns those nodes. */
struct node_set address_book_apply(const struct address_book *book, const struct settings *settings,
                                   struct topology *topology);

/* Takes the current namesrvAddr, which a reload may have changed. True if the book has changed. */
bool address_book_note_nameservers(struct address_book *book, const struct settings *settings);

/* Appends a line for each node: its id, its configured address, and the overruled one if any.
 * A line for each nameserver follows. */
void address_book_encode(const struct address_book *book, struct buf *out);
/* Errors: STATUS_MALFORMED; the book is empty then. */
WARN_UNUSED enum status address_book_decode(struct slice text, struct address_book *book);

#endif
