#include "common/base/process/descriptors.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <unistd.h>

enum {
    PROCESS_FIXED = 12,
    /* Descriptors for a broker group's loop, listeners, links to peers and nameservers, and small
     * files. */
    GROUP_FIXED = 44,
    STORE_FILES_MIN = 20, /* RocksDB takes no lower value. */
    STORE_FILES_MAX = 128,
    LOG_READERS_MIN = 4,
    LOG_READERS_MAX = 64,
    GROUP_MIN = GROUP_FIXED + STORE_FILES_MIN + LOG_READERS_MIN,
    GROUP_MAX = 400,
    CLIENTS_MIN = 32,
    RESERVE_MAX = 4096,
};

static struct {
    _Atomic uint32_t store_files;
    _Atomic uint32_t log_readers;
    _Atomic uint64_t clients;
    _Atomic bool sufficient;
} budget = {STORE_FILES_MAX, LOG_READERS_MAX, UINT64_MAX, true};
static _Atomic uint64_t clients;

static uint32_t clamp(uint64_t value, uint32_t low, uint32_t high)
{
    return value < low ? low : value > high ? high : (uint32_t)value;
}

struct descriptor_budget descriptor_budget_plan(uint64_t limit, uint64_t groups)
{
    uint32_t share = clamp(limit / 2 / groups, GROUP_MIN, GROUP_MAX);
    uint64_t reserved = PROCESS_FIXED + groups * share;
    bool sufficient = limit >= reserved + CLIENTS_MIN;
    // Store files and log readers get only part of a group's share. The rest is for compactions,
    // scrubs, resyncs and additional peers.
    return (struct descriptor_budget){
        .store_files = clamp((share - GROUP_FIXED) * 2 / 5, STORE_FILES_MIN, STORE_FILES_MAX),
        .log_readers = clamp((share - GROUP_FIXED) / 5, LOG_READERS_MIN, LOG_READERS_MAX),
        .clients = sufficient ? limit - reserved : clamp(limit / 8, CLIENTS_MIN, UINT32_MAX),
        .sufficient = sufficient,
    };
}

void descriptor_budget_set(struct descriptor_budget planned)
{
    budget.store_files = planned.store_files;
    budget.log_readers = planned.log_readers;
    budget.clients = planned.clients;
    budget.sufficient = planned.sufficient;
}

struct descriptor_budget descriptor_budget(void)
{
    return (struct descriptor_budget){budget.store_files, budget.log_readers, budget.clients,
                                      budget.sufficient};
}

bool descriptor_budget_holds(void)
{
    return budget.sufficient && clients <= budget.clients;
}

uint64_t descriptor_reserve(void)
{
    return clamp(budget.clients / 8, 1, RESERVE_MAX);
}

static bool take(uint64_t limit)
{
    if (atomic_fetch_add(&clients, 1) < limit) {
        return true;
    }
    descriptor_return_client();
    return false;
}

bool descriptor_take_client(void)
{
    return take(budget.clients - descriptor_reserve());
}

bool descriptor_take_reserved(void)
{
    return take(budget.clients);
}

void descriptor_return_client(void)
{
    atomic_fetch_sub(&clients, 1);
}

uint64_t descriptor_clients(void)
{
    return clients;
}

void descriptors_fill_standard(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0) {
            (void)open("/dev/null", O_RDONLY); // Writes still fail.
        }
    }
}
