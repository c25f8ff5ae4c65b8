/* Which other broker groups may hold a twin of a half message. The claimer knows no other source.
 *
 * They are the groups of the `groups` setting, those in the topic's route, and every raftmq group
 * that this group has seen in its cluster or in such a route and was not told to forget. Brokers
 * that are not raftmq are left out, and so are groups of the cluster record that it knows never to
 * have held the topic (publication.h). Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_TWIN_HOLDERS_H
#define BROKER_CORE_TXN_TWIN_HOLDERS_H

#include "broker/core/channel/request.h"
#include "common/base/name.h"

struct twin_holders;

struct twin_holder {
    struct name name;
    struct host host; /* Of the replica to try; port 0: none is known. */
};

struct twin_holder_list {
    bool complete; /* False: there may be others, which only a nameserver can name. */
    size_t count;
    const struct twin_holder *holders;
};

/* The list is borrowed until this returns. */
typedef void twin_holders_cb(void *context, const struct twin_holder_list *list);

/* Borrows the broker. Free it after the broker's requests to other servers have ended. */
struct twin_holders *twin_holders_new(struct broker *broker);
void twin_holders_free(struct twin_holders *holders);

/* Learns of groups while they are up. Every tick. */
void twin_holders_tick(struct twin_holders *holders);

/* A group has probed this one. If it is new, the leader looks for it ahead of the next survey. */
void twin_holders_probed_by(struct twin_holders *holders, struct slice group);

/* Calls done once, maybe before it returns. A failure shows as an incomplete list. Copies topic. */
void twin_holders_find(struct twin_holders *holders, const struct name *topic,
                       twin_holders_cb *done, void *context);
/* The same, with the groups that have never held the topic. */
void twin_holders_find_all(struct twin_holders *holders, const struct name *topic,
                           twin_holders_cb *done, void *context);

/* The group gave no usable response: name another of its replicas next time. */
void twin_holders_failed(struct twin_holders *holders, const struct name *group);
/* The same, and returns that replica; port 0 if none is known. */
struct host twin_holders_next_host(struct twin_holders *holders, const struct name *group);

/* The replica to ask while a client waits: the one on this node, which cannot fall silent alone and
 * follows its leader, or else another. Port 0: none is known, or the group is retired. */
struct host twin_holders_nearest(struct twin_holders *holders, const struct name *group);
/* That replica has failed. Many reports of one failure count once. */
void twin_holders_avoid(struct twin_holders *holders, const struct name *group, struct host host);

/* An operator says that a group is gone for good. Returns as a processor does.
 * Errors: STATUS_NOT_FOUND  it is not among them; STATUS_INVALID_ARGUMENT  it is in the `groups`
 *         setting; those of proposer_begin(). */
WARN_UNUSED enum status twin_holders_forget(struct twin_holders *holders, const struct name *group,
                                            struct request *request);

#endif
