#include "broker/machine/items/name_lists.h"

#include "common/base/buf.h"

#include <stdlib.h>

struct name_list_head {
    struct map_node node;
    struct list links;
    uint8_t name[];
};

static struct name_list_head *find(const struct map *lists, struct slice name)
{
    struct map_node *node = map_find(lists, name);
    return node == NULL ? NULL : CONTAINER_OF(node, struct name_list_head, node);
}

void name_lists_add(struct map *lists, struct slice name, struct list *link)
{
    struct name_list_head *list = find(lists, name);
    if (list == NULL) {
        list = mem_zalloc(sizeof *list + name.size);
        memcpy(list->name, name.data, name.size);
        list_init(&list->links);
        map_put(lists, &list->node, slice_of(list->name, name.size));
    }
    list_append(&list->links, link);
}

void name_lists_remove(struct map *lists, struct list *link)
{
    if (!list_linked(link)) {
        return;
    }
    struct list *neighbour = link->next;
    list_remove(link);
    if (list_empty(neighbour)) { // Only a head can be left alone in its ring.
        struct name_list_head *list = CONTAINER_OF(neighbour, struct name_list_head, links);
        map_remove(lists, &list->node);
        free(list);
    }
}

const struct list *name_lists_find(const struct map *lists, struct slice name)
{
    const struct name_list_head *list = find(lists, name);
    return list == NULL ? NULL : &list->links;
}

void name_lists_close(struct map *lists)
{
    MAP_FOREACH(node, lists)
    {
        free(CONTAINER_OF(node, struct name_list_head, node));
    }
    map_close(lists);
}
