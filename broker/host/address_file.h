/* A node's address book, <storePathRootDir>/raftmq.addresses. Blocking; one thread at a time. */
#ifndef BROKER_HOST_ADDRESS_FILE_H
#define BROKER_HOST_ADDRESS_FILE_H

#include "broker/host/rules/address_book.h"

#define ADDRESS_FILE "raftmq.addresses"

/* Reads the book, brings it up to date with `nodes` and writes it back. Without a topology in
 * `stored`, it begins a new one and writes nothing. A failure of the file is only logged.
 * Errors (logged): STATUS_REFUSED  `nodes` lacks a member (address_book_find_unlisted()). */
WARN_UNUSED enum status address_file_open(const struct settings *settings,
                                          const struct topology *stored, const struct log *log,
                                          struct address_book *book);

/* Durable and atomic. A failure is logged. */
void address_file_store(const struct settings *settings, const struct address_book *book,
                        const struct log *log);

#endif
