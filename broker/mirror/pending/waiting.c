#include "broker/mirror/pending/waiting.h"
#include "common/remoting/properties.h"

struct slice property_text(const struct message *message, const char *name)
{
    struct slice value;
    return properties_find(message->properties, name, &value) ? value : slice_text("");
}

bool property_number(const struct message *message, const char *name, int64_t *out)
{
    return decimal_parse(property_text(message, name), out) && *out >= 0 && *out < INT64_MAX / 2;
}

struct waiting_id waiting_id_of(struct message message, struct slice topic, int64_t out_ms)
{
    // Apache's copies keep all tracing headers, so an operator's list would change nothing.
    static const struct identity_rule rule = {.id = RULE_BUILT_IN};
    bool is_transaction = out_ms == 0 && property_text(&message, PROPERTY_UNIQUE_KEY).size > 0;
    message.topic = topic;
    return (struct waiting_id){message_digest_of(&rule, &message), out_ms,
                               is_transaction ? 0 : message.born_time_ms};
}

struct copy_queue *destination_of(const struct outlet *outlet, const struct message *message)
{
    int64_t queue_id;
    return property_number(message, PROPERTY_REAL_QUEUE_ID, &queue_id)
               ? copier_find(outlet->copier, property_text(message, PROPERTY_REAL_TOPIC), queue_id)
               : NULL;
}

void outlet_carry(struct outlet *outlet, struct mirror_record record, struct message message,
                  struct slice topic, int32_t queue_id)
{
    struct buf encoded = {0};
    if (message.body.size > MESSAGE_BODY_MAX || message.properties.size > MESSAGE_PROPERTIES_MAX) {
        outlet->overflow = "bytes in one waiting message";
        return;
    }
    message.magic = 0;
    message.topic = topic;
    message.queue_id = queue_id;
    message.sys_flag &= ~(SYS_FLAG_BORN_HOST_V6 | SYS_FLAG_STORE_HOST_V6);
    message_encode(&message, &encoded);
    record.message = buf_slice(&encoded);
    carrier_add(&outlet->carrier, &record);
    buf_close(&encoded);
}
