/* The two ends of the agent: connections of applications, and to servers. The events of one that
 * the agent has dropped have a NULL context. Loop thread only. */
#ifndef ADMIN_AGENT_ENDS_H
#define ADMIN_AGENT_ENDS_H

#include "admin/agent/agent.h"

/* Each returns NULL if there is no connection. The caller sets the context. */
struct conn *application_accept(struct agent *agent, struct listener *listener,
                                const struct agent_tls *tls, struct conn_options options);
struct conn *server_dial(struct agent *agent, struct host host, const struct agent_tls *tls,
                         bool encrypted, struct conn_options options);

/* Each closes *conn, also from its on_close, and sets it to NULL. Harmless if it is NULL. */
void application_drop(struct agent *agent, struct conn **conn);
void server_drop(struct conn **conn);

/* Sends a response under the opaque and in the form of its request. Accepts a NULL connection. */
void application_respond(struct conn *conn, int32_t opaque, enum serialize_type form,
                         const struct command *response);
void application_reject(struct conn *conn, const struct command *request, enum status status,
                        const char *remark);

#endif
