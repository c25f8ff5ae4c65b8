#include "broker/core/channel/shares.h"

#include "common/base/buf.h"

#include <stdlib.h>

/* A connection or user counts as small if it holds less than the limit divided by these numbers. */
enum { SMALL_CONNECTION = 1024, SMALL_USER = 16, VERY_SMALL_USER = 64 };

static struct holder *user_get(struct map *users, struct slice name)
{
    struct map_node *node = map_find(users, name);
    if (node != NULL) {
        return CONTAINER_OF(node, struct holder, node);
    }
    struct holder *user = mem_zalloc(sizeof *user + name.size);
    user->users = users;
    map_put(users, &user->node, slice_of(memcpy(user->name, name.data, name.size), name.size));
    return user;
}

struct holder *holder_new(struct map *users, struct slice user)
{
    struct holder *holder = mem_zalloc(sizeof *holder);
    holder->references = 1;
    if (user.size > 0) {
        holder->user = user_get(users, user);
        holder->user->references++;
    }
    return holder;
}

void holder_release(struct holder *holder)
{
    while (holder != NULL && --holder->references == 0) {
        struct holder *user = holder->user;
        if (holder->users != NULL) {
            map_remove(holder->users, &holder->node);
        }
        free(holder);
        holder = user;
    }
}

void holder_take(struct holder *holder, enum share_kind kind, size_t amount)
{
    if (holder != NULL) {
        holder->references++;
    }
    for (struct holder *each = holder; each != NULL; each = each->user) {
        each->held[kind] += amount;
    }
}

void holder_return(struct holder *holder, enum share_kind kind, size_t amount)
{
    for (struct holder *each = holder; each != NULL; each = each->user) {
        ASSERT(each->held[kind] >= amount);
        each->held[kind] -= amount;
    }
    holder_release(holder);
}

bool holder_may_take(const struct holder *holder, enum share_kind kind, size_t total, size_t limit)
{
    if (total <= limit) {
        return true;
    }
    if (holder == NULL || total > limit + limit / 4) {
        return false;
    }
    bool small = holder->held[kind] < limit / SMALL_CONNECTION;
    if (holder->user == NULL) {
        return small;
    }
    size_t by_user = holder->user->held[kind];
    return total <= limit + limit / 8 ? small || by_user < limit / SMALL_USER
                                      : by_user < limit / VERY_SMALL_USER;
}
