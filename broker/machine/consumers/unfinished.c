#include "broker/machine/consumers/unfinished.h"

#include "broker/machine/consumers/machine_popped.h"
#include "broker/machine/consumers/offset_row.h"
#include "broker/machine/consumers/queue_work.h"
#include "broker/machine/consumers/reader_items.h"
#include "broker/machine/consumers/readers.h"
#include "common/base/min_max.h"
#include "common/remoting/names.h"

const char *work_kind_name(enum work_kind kind)
{
    static const char *const names[WORK_KINDS] = {"messages", "deadLetters", "transactions"};
    return names[kind];
}

struct slice work_key(const struct work_owner *owner, uint8_t to[WORK_KEY_MAX])
{
    const struct key key = key_offsets(owner->group, owner->topic);
    ASSERT(key.size <= WORK_KEY_MAX);
    memcpy(to, key.bytes, key.size);
    to[0] = (uint8_t)owner->kind;
    return slice_of(to, key.size);
}

bool work_key_parse(struct slice key, struct work_owner *owner)
{
    const uint8_t *end = key.size < 2 ? NULL : memchr(key.data + 1, 0, key.size - 1);
    if (end == NULL || key.data[0] >= WORK_KINDS) {
        return false;
    }
    size_t size = (size_t)(end - key.data) - 1;
    *owner = (struct work_owner){(enum work_kind)key.data[0], slice_of(key.data + 1, size),
                                 slice_from(key, size + 2)};
    return size <= NAME_MAX_SIZE && owner->topic.size <= NAME_MAX_SIZE;
}

struct subscription_row *work_subscription(const struct machine *machine,
                                           const struct work_owner *owner)
{
    return owner->kind == WORK_MESSAGES ? subscription_find(machine, owner->group, owner->topic)
                                        : NULL;
}

bool topic_reader_find(const struct machine *machine, const struct work_owner *owner,
                       struct topic_reader *reader)
{
    struct slice group =
        owner->kind == WORK_DEAD_LETTERS ? slice_text(GROUP_DEAD_LETTERS) : owner->group;
    *reader = (struct topic_reader){*owner, topic_find(machine, owner->topic),
                                    offset_row_find(machine, group, owner->topic),
                                    subscription_find(machine, group, owner->topic)};
    return reader->topic != NULL;
}

int64_t topic_reader_offset(const struct topic_reader *reader, const struct queue *queue)
{
    const struct offset_row *row = reader->row;
    bool stored =
        row != NULL && (uint32_t)queue->id < row->count && row->offsets[queue->id] != OFFSET_NONE;
    return i64_max(stored ? row->offsets[queue->id] & ~OFFSET_HELD : 0,
                   subscription_start(reader->subscription, queue->id));
}

int64_t topic_reader_end(const struct topic_reader *reader, const struct queue *queue)
{
    return subscription_end(reader->subscription, queue->id);
}

bool topic_reader_pops(const struct machine *machine, const struct topic_reader *reader)
{
    return reader->owner.kind == WORK_MESSAGES && !list_empty(&reader->topic->pop_places) &&
           pop_place_find(machine, reader->owner.group, reader->owner.topic) != NULL;
}

uint64_t topic_reader_unfinished(const struct machine *machine, const struct topic_reader *reader)
{
    const struct group_work work = group_work_of_row(machine, reader->row, reader->topic);
    uint64_t count = 0;
    for (uint32_t id = 0; id < reader->topic->queue_count; id++) {
        const struct queue *queue = &reader->topic->queues[id];
        int64_t first = i64_max(topic_reader_offset(reader, queue), queue->offset_first);
        int64_t end = i64_min(topic_reader_end(reader, queue), queue->offset_next);
        count += (uint64_t)i64_max(0, end - first) + queue_work_of(&work, queue).popped;
    }
    return count;
}

void topic_own_reader_visit(const struct machine *machine, const struct topic *topic,
                            topic_reader_visit *visit, void *context)
{
    struct slice name = name_slice(&topic->name);
    const struct work_owner owner = {topic_is_dead_letter(name) ? WORK_DEAD_LETTERS : WORK_MESSAGES,
                                     topic_group(name), name};
    struct topic_reader reader;
    // The retries of a deleted consumer group wait for nobody.
    if (owner.group.size > 0 && topic_reader_find(machine, &owner, &reader) &&
        (owner.kind == WORK_DEAD_LETTERS || reader.row != NULL ||
         machine_group_find(machine, owner.group) != NULL)) {
        visit(context, &reader);
    }
}

struct visitor {
    const struct machine *machine;
    topic_reader_visit *visit;
    void *context;
};

static void visit_group(const struct visitor *visitor, const struct topic *topic,
                        struct slice group, const struct offset_row *row)
{
    struct slice name = name_slice(&topic->name);
    bool own = slice_equals_text(group, GROUP_DEAD_LETTERS) ||
               (topic_is_retry(name) && slice_equals(group, topic_group(name)));
    if (!own && !group_is_system(group) && !group_is_untracked(visitor->machine, group)) {
        visitor->visit(visitor->context,
                       &(struct topic_reader){{WORK_MESSAGES, group, name},
                                              topic,
                                              row,
                                              subscription_find(visitor->machine, group, name)});
    }
}

static size_t visit_scanned(void *context, const struct offset_row *row, struct slice group,
                            struct slice name)
{
    enum { ROW_COST = 8 }; // Its lookups, in queues.
    const struct visitor *visitor = context;
    const struct topic *topic = topic_find(visitor->machine, name);
    if (topic == NULL) {
        return ROW_COST;
    }
    visit_group(visitor, topic, group, row);
    return ROW_COST + topic->queue_count;
}

enum status topic_readers_scan(const struct machine *machine, struct buf *cursor, size_t budget,
                               topic_reader_visit *visit, void *context)
{
    return readers_scan(machine, cursor, budget, visit_scanned,
                        &(struct visitor){machine, visit, context});
}

static void visit_listed(void *context, struct slice group, const struct topic *topic)
{
    const struct visitor *visitor = context;
    visit_group(visitor, topic, group,
                offset_row_find(visitor->machine, group, name_slice(&topic->name)));
}

void topic_readers_visit(const struct machine *machine, const struct topic *topic,
                         topic_reader_visit *visit, void *context)
{
    topic_own_reader_visit(machine, topic, visit, context);
    machine_groups_of_topic(machine, name_slice(&topic->name), visit_listed,
                            &(struct visitor){machine, visit, context});
}
