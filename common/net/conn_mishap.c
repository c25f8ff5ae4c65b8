#include "common/net/conn_mishap.h"

#include "common/net/conn_internal.h"

bool conn_mishap(const struct conn *conn, struct mishap_event *event)
{
    *event = (struct mishap_event){.kind = OBSERVED_CREDENTIALS_REJECTED,
                                   .key = conn->plain_rejected ? "plain" : "uncertified",
                                   .name = slice_text(""),
                                   .client = conn->peer};
    return conn->plain_rejected || conn->tls_rejection != NULL;
}
