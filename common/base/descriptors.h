/* The process's budget of file descriptors. Storage and replication get their share first, so that
 * no number of client connections can make an open() fail. Any thread, except where noted. */
#ifndef COMMON_BASE_DESCRIPTORS_H
#define COMMON_BASE_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

struct descriptor_budget {
    uint32_t store_files; /* Per group. */
    uint32_t log_readers; /* Per group. */
    uint64_t clients;     /* Connections of the whole process. */
    bool sufficient;      /* False: the limit is below the least that the groups may need. */
};

/* Divides `limit` descriptors for a node with that many groups. Pure. */
struct descriptor_budget descriptor_budget_plan(uint64_t limit, uint64_t groups);
/* Without this call there is no limit on clients. Connections beyond a lowered limit stay. */
void descriptor_budget_set(struct descriptor_budget planned);
struct descriptor_budget descriptor_budget(void);
/* Whether the groups can have their share: it is sufficient, and clients hold none of it. */
bool descriptor_budget_holds(void);

/* Counts a client connection; false if the budget is used up. */
bool descriptor_take_client(void);
/* The same, but it may use the last descriptor_reserve() of the budget, which are kept for nodes
 * and administrators. */
bool descriptor_take_reserved(void);
uint64_t descriptor_reserve(void);
void descriptor_return_client(void);

#endif
