#include "broker/core/channel/request_table.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

struct conduct {
    enum request_changes changes;
    unsigned traits;
};

#define CASE(name, place, right, resource, changes, traits, handler)                               \
    case REQUEST_##name:                                                                           \
        return (struct conduct){CHANGES_##changes, REQUEST_TRAITS(right, changes, traits)};
#define OWN_CASE(name, number, place, right, resource, changes, traits, handler, ...)              \
    CASE(RAFTMQ_##name, place, right, resource, changes, traits, handler)

static struct conduct conduct_of(int32_t code)
{
    switch (code) {
        // NOLINTBEGIN(bugprone-branch-clone)
        APACHE_REQUEST_TABLE(CASE)
        EXTENSION_TABLE(OWN_CASE, EXTENSION_SKIP)
        // NOLINTEND(bugprone-branch-clone)
    default:
        return (struct conduct){CHANGES_NOTHING, 0};
    }
}

enum request_changes request_changes(int32_t code)
{
    return conduct_of(code).changes;
}

bool request_has_trait(int32_t code, enum request_trait trait)
{
    return (conduct_of(code).traits & trait) != 0;
}
