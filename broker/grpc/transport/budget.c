#include "broker/grpc/transport/budget.h"

enum {
    GATEWAY_HELD_MAX = 1024 * 1024 * 1024,
    CONNECTION_HELD_MAX = 128 * 1024 * 1024,
    /* The last quarter of the gateway's budget is for connections that hold less than this. */
    MODEST_HELD_MAX = 16 * 1024 * 1024,
    ANONYMOUS_HELD_MAX = 64 * 1024 * 1024,
    /* An anonymous connection may always hold this much, which is enough to authenticate, whatever
     * the others hold. */
    ANONYMOUS_HELD_MIN = 64 * 1024,
};

bool budget_allows(const struct connection *connection, size_t size)
{
    const struct gateway *gateway = connection->gateway;
    if (connection->anonymous && connection->held + size > ANONYMOUS_HELD_MIN &&
        gateway->held_anonymous + size > ANONYMOUS_HELD_MAX) {
        return false;
    }
    size_t limit = connection->held < MODEST_HELD_MAX ? GATEWAY_HELD_MAX : GATEWAY_HELD_MAX / 4 * 3;
    return connection->held + size <= CONNECTION_HELD_MAX && gateway->held + size <= limit;
}

bool budget_congested(const struct connection *connection)
{
    return !budget_allows(connection, CONNECTION_HELD_MAX / 2);
}

void budget_charge(struct gateway *gateway, struct connection *connection, size_t *charged,
                   size_t size)
{
    gateway->held = gateway->held - *charged + size;
    if (connection != NULL) {
        connection->held = connection->held - *charged + size;
        if (connection->anonymous) {
            gateway->held_anonymous = gateway->held_anonymous - *charged + size;
        }
    }
    *charged = size;
}

void budget_admit(struct connection *connection)
{
    if (connection->anonymous) {
        connection->anonymous = false;
        connection->gateway->held_anonymous -= connection->held;
        connection->gateway->ports->admit(connection->transport);
    }
}
