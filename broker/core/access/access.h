/* Authentication and authorization of requests. Loop thread only.
 *
 * The replica that the client reached checks each request. When it relays one, it names the
 * principal in FIELD_FORWARD_USER, so that the leader can check stored messages. Users come from
 * the replicated state, the configuration and plain_acl.yml, in this order of precedence. */
#ifndef BROKER_CORE_ACCESS_ACCESS_H
#define BROKER_CORE_ACCESS_ACCESS_H

#include "broker/core/channel/request.h"

struct acl_user;
struct plain_acl;
struct settings;
struct stored_user;

struct access *access_new(const struct settings *settings);
void access_free(struct access *access);

/* Replace the rules of plain_acl.yml. Borrows acl, which may be NULL. */
void access_set_plain_acl(struct access *access, const struct plain_acl *acl);

/* Until a call with NULL, this record replaces the replicated user named by its node.key. An empty
 * record deletes the user. Borrows it. */
void access_suppose_user(struct access *access, const struct stored_user *user);
bool access_supposes_user(const struct access *access);

/* Check a request against its rule, set its channel's principal, and write the audit line unless
 * the request is a `repeat`. Errors, with a remark: STATUS_DENIED; STATUS_MALFORMED if the body
 * that names its resources cannot be decoded. */
WARN_UNUSED enum status access_check(struct broker *broker, struct request *request,
                                     unsigned actions, enum resource_rule rule, bool repeat);

/* Whether a principal may, now, use a topic in a request of this code. */
bool access_allows_topic(const struct broker *broker, const struct principal *principal,
                         int32_t code, unsigned actions, struct slice topic);

/* The same for a consumer group. */
bool access_allows_group(const struct broker *broker, const struct principal *principal,
                         int32_t code, unsigned actions, struct slice group);

/* The same for the cluster. */
bool access_allows_cluster(const struct broker *broker, const struct principal *principal,
                           int32_t code, unsigned actions);

/* The same for the topic of a stored message. Errors: STATUS_DENIED, counted and logged. */
WARN_UNUSED enum status access_check_stored(struct broker *broker,
                                            const struct principal *principal, int32_t code,
                                            unsigned actions, struct slice topic);

/* For a request that passed its rule, but whose effect needs Delete on that topic or consumer group
 * too. `loss` names the part of it that can delete messages. Errors: as access_deny(). */
WARN_UNUSED enum status access_check_topic_loss(struct broker *broker, struct request *request,
                                                struct slice topic, const char *loss);
WARN_UNUSED enum status access_check_group_loss(struct broker *broker, struct request *request,
                                                struct slice group, const char *loss);

/* Deny a request that passed its rule. Returns STATUS_DENIED, counted and logged. */
enum status access_deny(struct broker *broker, struct request *request, const char *reason);

/* For a long poll that is about to get messages: the user may have lost its rights meanwhile. */
bool access_may_still_consume(const struct broker *broker, const struct reply_to *to,
                              const struct name *topic, const struct name *group);

/* Fill request->response for RAFTMQ_AUTHORIZE_CHANGE; only request->command need be set. */
void access_check_nameserver_change(struct broker *broker, struct request *request);

/* Valid until the next apply or reload; NULL if there is none. */
const struct acl_user *access_find_user(const struct broker *broker, struct slice name);
bool access_is_super(const struct broker *broker, const struct principal *principal);

/* It has Get or Update on the cluster. */
bool access_is_administrator(const struct broker *broker, const struct principal *principal);

/* Each loop iteration. The channels of a user who was deleted or disabled, or has a new secret,
 * leave their groups and become anonymous. */
void access_evict_revoked(struct broker *broker);

/* Append the value of FIELD_FORWARD_USER. */
void principal_encode(const struct principal *principal, struct buf *out);

#endif
