#include "common/remoting/lite_names.h"

#include "common/base/name.h"
#include "common/remoting/names.h"

static bool has_only(struct slice name, const char *others)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!plain && (c == 0 || strchr(others, c) == NULL)) {
            return false;
        }
    }
    return true;
}

bool lite_name_valid(struct slice name)
{
    return name.size > 0 && name.size <= LITE_NAME_MAX && has_only(name, "-_");
}

bool lmq_name_valid(struct slice name)
{
    // MQTT's filters and client ids bring the further characters.
    return name.size > strlen(LMQ_PREFIX) && name.size <= NAME_MAX_SIZE &&
           slice_starts_with(name, LMQ_PREFIX) && has_only(name, "-_%|+#@.:");
}

bool lmq_topic_parse(struct slice topic, struct slice *parent, struct slice *name)
{
    *parent = slice_text("");
    *name = topic;
    if (!slice_starts_with(topic, LMQ_PREFIX "$")) {
        return lmq_name_valid(topic);
    }
    struct slice rest = slice_from(topic, strlen(LMQ_PREFIX "$"));
    const uint8_t *end = memchr(rest.data, '$', rest.size);
    if (end == NULL) {
        return false;
    }
    *parent = slice_of(rest.data, (size_t)(end - rest.data));
    *name = slice_from(rest, parent->size + 1);
    return topic_name_valid(*parent) && lite_name_valid(*name);
}

bool lite_list_next(struct slice *rest, struct slice *name)
{
    if (rest->size == 0) {
        return false;
    }
    const uint8_t *comma = memchr(rest->data, ',', rest->size);
    *name = slice_of(rest->data, comma == NULL ? rest->size : (size_t)(comma - rest->data));
    *rest = slice_from(*rest, name->size + (comma != NULL));
    return true;
}
