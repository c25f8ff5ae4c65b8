/* The source of a mirror (mirror_protocol.h), as JSON. Ownership as in body.h. */
#ifndef COMMON_REMOTING_MIRROR_BODY_MIRROR_H
#define COMMON_REMOTING_MIRROR_BODY_MIRROR_H

#include "common/base/credentials.h"
#include "common/base/host.h"
#include "common/remoting/body.h"

enum { MIRROR_NAMESERVERS_MAX = 8 };

struct mirror_origin {
    bool is_raftmq;
    bool external; /* Another program is the engine. */
    bool by_super; /* The broker's own mark: a super user has chosen this source. */
    bool tls;
    struct slice tls_trust;
    struct slice nameservers; /* As given, */
    size_t host_count;        /* and parsed. */
    struct host hosts[MIRROR_NAMESERVERS_MAX];
    struct credentials credentials;
};

/* Returns NULL, or a static sentence that says what is wrong and quotes nothing. Close the body in
 * either case. */
const char *mirror_origin_decode(struct slice text, struct body *body, struct mirror_origin *out);

/* Appends the source as strict JSON, with the mark `by_super` whatever the text says. False, and
 * nothing is appended, if it is no object. */
bool mirror_origin_restate(struct slice text, bool by_super, struct buf *out);
/* The same, but it sets "leaveRoutes" and keeps "bySuper". */
bool mirror_origin_leave_routes(struct slice text, struct buf *out);

/* Appends the text as strict JSON; false, and nothing is appended, if it is no object. */
bool json_object_restate(struct slice text, struct buf *out);

#endif
