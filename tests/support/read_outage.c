#include "tests/support/read_outage.h"

#include "common/store/kv_internal.h"
#include "tests/support/test.h"

static struct harness_replica *victim;
static struct broker_ports healthy_ports;
static const struct kv_kind *healthy_store;
static struct kv_kind failing_store;
static unsigned failures;

static enum status fail_log_read(void *context, uint64_t position, size_t size, uint8_t *to)
{
    (void)context;
    (void)position;
    memset(to, 0, size);
    failures++;
    return STATUS_IO;
}

static enum status fail_get(struct kv *kv, struct slice key, struct buf *out)
{
    (void)kv;
    (void)key;
    (void)out;
    failures++;
    return STATUS_IO;
}

/* As in RocksDB, the error looks like an empty range until the iterator is closed. */
static struct kv_iterator *iterate_nothing(struct kv *kv, struct slice from, struct slice to)
{
    (void)to;
    struct kv_iterator *iterator = healthy_store->iterate(kv, from, from);
    iterator->kind = &failing_store;
    return iterator;
}

static enum status fail_close(struct kv_iterator *iterator)
{
    (void)healthy_store->iterator_close(iterator);
    failures++;
    return STATUS_IO;
}

void read_outage_begin(struct harness_replica *replica, enum read_outage outage)
{
    victim = replica;
    healthy_ports = replica->ports;
    healthy_store = replica->kv->kind;
    failures = 0;
    if (outage == OUTAGE_OF_LOG) {
        replica->ports.read_now = fail_log_read;
        return;
    }
    failing_store = *healthy_store;
    failing_store.get = fail_get;
    failing_store.iterate = iterate_nothing;
    failing_store.iterator_close = fail_close;
    replica->kv->kind = &failing_store;
}

void read_outage_end(void)
{
    victim->ports.read_now = healthy_ports.read_now;
    victim->kv->kind = healthy_store;
    assert_true(failures > 0);
}
