/* A replica's dealings with the other members: membership changes, leadership and the feature
 * level. It gives broker/core the members' state through ports, and carries out its decisions on
 * the Raft replica. Loop thread only. */
#ifndef BROKER_HOST_MEMBERS_GROUP_MEMBERS_H
#define BROKER_HOST_MEMBERS_GROUP_MEMBERS_H

#include "broker/core/replication/members.h"
#include "broker/host/members/group_succession.h"
#include "broker/host/rules/elections.h"

#include <uv.h>

struct group_host;

/* Valid when zeroed. It outlasts a resync. */
struct group_membership {
    uint64_t committed[2];   /* The commit index at the last tick, and at the one before. */
    uint32_t proposed_level; /* The feature level that is being proposed; 0 if none. */
    bool drained;            /* An operator has drained this replica of leadership. */
    struct elections elections;
    struct group_succession succession;
    char remark[128]; /* Why a change of the membership was rejected. */
    struct {
        uv_work_t work;
        bool marking;
        /* The loss marker was written. Belongs to the pool's thread while `marking`. */
        bool marked;
        /* Writes MARK_LOST_ENTRIES before the metadata group accepts the loss of its last entries.
         */
    } loss;
};

/* The ports through which broker/core inspects and changes the group's members. */
struct member_ports group_member_ports(struct group_host *host);
/* Call at the end of each tick. Notes the commit index, against which members are judged ready to
 * take over leadership. */
void group_note_committed(struct group_host *host);
/* Tells the other members whether this replica declines leadership, because it is drained or
 * unfit. */
void group_tell_drained(struct group_host *host);

/* Call on each tick. Enforces the feature level, and raises it if all members support a higher
 * one. */
void group_update_feature_level(struct group_host *host);

/* Call on each tick. Adds a change of leader to the election history. */
void group_observe_elections(struct group_host *host, uint64_t now);
/* Call when the replica closes. It will miss elections, so the history forgets the current
 * leader. */
void group_forget_leader(struct group_host *host);
/* Proposes the open batch at once. Call before leadership ends, so that one-way transaction commits
 * still reach the log. */
void group_propose_now(struct group_host *host);
/* Like group_succession_transfer(), but also records the reason for the election history. */
void group_transfer(struct group_host *host, uint64_t target_id,
                    void (*done)(void *context, enum status status), void *context);

#endif
