/* The process's budget of file descriptors. Storage and replication get their share first, so that
 * no number of client connections can make an open() fail. Any thread, except where noted. */
#ifndef COMMON_BASE_PROCESS_DESCRIPTORS_H
#define COMMON_BASE_PROCESS_DESCRIPTORS_H

#include <stdint.h>

struct descriptor_budget {
    uint32_t store_files; /* The most files that each broker group's RocksDB keeps open. */
    uint32_t log_readers; /* The most log segments that each broker group keeps open for reading. */
    uint64_t clients;     /* The most client connections of the whole process. */
    /* False if the process's limit is below the minimum that the broker groups may need. */
    bool sufficient;
};

/* Call first in main(). If a standard stream is closed, the next file would take its number and get
 * its output. */
void descriptors_fill_standard(void);

/* Divides `limit` descriptors for a node with that many groups. Pure. */
struct descriptor_budget descriptor_budget_plan(uint64_t limit, uint64_t groups);
/* Puts a budget into effect. Until this call, clients are unlimited. Lowering the limit closes no
 * connection. */
void descriptor_budget_set(struct descriptor_budget planned);
struct descriptor_budget descriptor_budget(void);
/* True if the broker groups can have their share: the budget is sufficient, and client connections
 * are within their own limit. */
bool descriptor_budget_holds(void);

/* Counts a client connection; false if the budget is used up. */
bool descriptor_take_client(void);
/* Like descriptor_take_client(), but may also use the last descriptor_reserve() descriptors of the
 * budget, which are kept for nodes and administrators. */
bool descriptor_take_reserved(void);
uint64_t descriptor_reserve(void);
void descriptor_return_client(void);
/* The client connections that are counted now. */
uint64_t descriptor_clients(void);

#endif
