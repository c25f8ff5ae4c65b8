/* TOPIC_PUT and TOPIC_DELETE, which reach every part of the state that refers to a topic. */
#include "broker/machine/machine_internal.h"

void topic_change(struct machine *machine, const struct operation_topic_put *put,
                  struct operation_result *result)
{
    const struct topic *before = topic_find(machine, put->config.name);
    bool existed = before != NULL;
    bool grows = existed && !put->create_only && machine_has(machine, CAPABILITY_HALTED_CLAIMS) &&
                 put->config.read_queue_count > before->read_queue_count;
    result->status = existed && put->create_only ? STATUS_OK : topic_put(machine, &put->config);
    if (result->status == STATUS_OK && (!existed || grows)) {
        STATE_RAISE(topic_grown, machine, topic_find(machine, put->config.name));
    }
}

void apply_topic_put(struct machine *machine, const struct operation *operation,
                     struct operation_result *result)
{
    topic_change(machine, &operation->topic_put, result);
}

void topic_remove(struct machine *machine, struct slice name, struct operation_result *result)
{
    struct topic *topic = topic_find(machine, name);
    if (topic == NULL) {
        result->status = STATUS_TOPIC_UNKNOWN;
        return;
    }
    topic_delete_begin(machine, topic);
    STATE_RAISE(topic_deleted, machine, topic);
    topic_delete_end(machine, topic);
    result->status = STATUS_OK;
}

void apply_topic_delete(struct machine *machine, const struct operation *operation,
                        struct operation_result *result)
{
    topic_remove(machine, operation->topic_delete, result);
}
