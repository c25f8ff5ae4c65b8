/* The bodies of REQUEST_RAFTMQ_CONNECTIONS (decision 0136). Numbers are big-endian. Pure.
 *
 *   request  a cursor; all zero at first
 *   report   the request's cursor, the next cursor, u32 number of slots in the list,
 *            u8 number of floating addresses that the host holds, u32 for each, and then rows
 *   cursor   u64 list id, u64 changes, u32 slots
 *   row      u32 slot, u32 address, u16 port, u32 client address, u16 client port */
#ifndef BROKER_HOST_RULES_CONNECTION_WIRE_H
#define BROKER_HOST_RULES_CONNECTION_WIRE_H

#include "common/base/buf.h"

enum {
    CONNECTION_CURSOR_SIZE = 20,
    CONNECTION_HEADER_SIZE = 2 * CONNECTION_CURSOR_SIZE + 5,
    CONNECTION_ROW_SIZE = 16,
    CONNECTION_ROWS_MAX = 4096, /* In one report. */
    CONNECTION_SLOTS_MAX = 1 << 20,
};

/* A client's TCP connection to a floating address, in host byte order. All zero in a free slot. */
struct floating_connection {
    uint32_t address;
    uint32_t client_address;
    uint16_t port;
    uint16_t client_port;
};

static inline void connection_row_put(struct buf *out, uint32_t slot,
                                      const struct floating_connection *connection)
{
    buf_put_be32(out, slot);
    buf_put_be32(out, connection->address);
    buf_put_be16(out, connection->port);
    buf_put_be32(out, connection->client_address);
    buf_put_be16(out, connection->client_port);
}

static inline struct floating_connection connection_row_get(const uint8_t *row)
{
    return (struct floating_connection){.address = be32_get(row + 4),
                                        .port = be16_get(row + 8),
                                        .client_address = be32_get(row + 10),
                                        .client_port = be16_get(row + 14)};
}

#endif
