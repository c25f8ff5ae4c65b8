#include "broker/machine/items/topic_lists.h"

#include "common/base/buf.h"

#include <stdlib.h>

struct topic_list {
    struct map_node node;
    struct list links;
    uint8_t name[];
};

static struct topic_list *find(const struct map *lists, struct slice topic)
{
    struct map_node *node = map_find(lists, topic);
    return node == NULL ? NULL : CONTAINER_OF(node, struct topic_list, node);
}

void topic_lists_add(struct map *lists, struct slice topic, struct list *link)
{
    struct topic_list *list = find(lists, topic);
    if (list == NULL) {
        list = mem_zalloc(sizeof *list + topic.size);
        memcpy(list->name, topic.data, topic.size);
        list_init(&list->links);
        map_put(lists, &list->node, slice_of(list->name, topic.size));
    }
    list_append(&list->links, link);
}

void topic_lists_remove(struct map *lists, struct list *link)
{
    if (!list_linked(link)) {
        return;
    }
    struct list *neighbour = link->next;
    list_remove(link);
    if (list_empty(neighbour)) { // Only a head can be left alone in its ring.
        struct topic_list *list = CONTAINER_OF(neighbour, struct topic_list, links);
        map_remove(lists, &list->node);
        free(list);
    }
}

const struct list *topic_lists_find(const struct map *lists, struct slice topic)
{
    const struct topic_list *list = find(lists, topic);
    return list == NULL ? NULL : &list->links;
}

void topic_lists_close(struct map *lists)
{
    MAP_FOREACH(node, lists)
    {
        free(CONTAINER_OF(node, struct topic_list, node));
    }
    map_close(lists);
}
