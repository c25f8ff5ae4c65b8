/* The bodies of RAFTMQ_GROUP_SYNC, which a group's leader sends to the metadata group.
 *
 * A request is a group_report and a response is a sync_response, each followed by items. Either
 * struct travels as a u32 count of u64 words and those words, so that a later release can append
 * some. An item is: u64 stamp, u16 size of the key, u32 size of the value, key, value. All integers
 * are little-endian. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_SYNC_WIRE_H
#define BROKER_FEATURES_RECORD_REQUESTS_SYNC_WIRE_H

#include "broker/machine/operation.h"
#include "common/remoting/cluster/topology.h"

enum {
    SYNC_ITEMS_MAX = 512,
    SYNC_SIZE_TARGET = LIMITS_PICK(128, 4) * 1024, /* Bytes after which no item is added. */
};

/* Every member is a u64 or an array of them. */
struct group_report {
    uint64_t record_id; /* Of the topology that the leader's node has, */
    uint64_t revision;  /* and its revision. */
    uint64_t term;
    uint64_t leader;
    uint64_t session;  /* The last that a response named. */
    uint64_t round;    /* Rises with each request of this leader. */
    uint64_t taken;    /* The record's last sequence number that the group has applied. */
    uint64_t rejected; /* Items of the record that it could not take in this session. */
    uint64_t complete; /* 1: it has no further item to report. */
    uint64_t changing; /* 1: the membership below is not committed. */
    struct node_set voters;
    struct node_set standbys;
    struct node_set well; /* Connected and caught up. */
    uint64_t log_size;    /* Bytes. */
    uint64_t stored;      /* Messages of any kind, ever. */
    uint64_t clock_ms;
    uint64_t oldest_open_ms; /* When the oldest undecided half message was stored; 0: none. */
    /* While it rejects sends: what a scan found that began at or after this revision. */
    uint64_t scanned_revision;
    uint64_t unread;
    uint64_t unconsumed;
    uint64_t delayed;
    uint64_t undecided;
    uint64_t dead_letters;
    uint64_t guards;         /* 1: it acknowledges half messages only for published topics. */
    uint64_t readers_behind; /* 1: a consumer without stored offsets may still be reading. */
    uint64_t lineage_id;
    uint64_t change;  /* Index of the membership. */
    uint64_t level;   /* Its feature level; 0 from release 0.3. */
    uint64_t standby; /* 1: a copy with any topics and messages will replace its state. */
};

enum member_order { ORDER_NONE, ORDER_ADD, ORDER_PROMOTE, ORDER_HAND_OVER, ORDER_REMOVE };

struct sync_response {
    uint64_t session; /* If it is new, the items were ignored and both sides begin again. */
    uint64_t taken;   /* What to report after applying the items. */
    uint64_t more;    /* 1: further items wait. */
    uint64_t order;   /* enum member_order, */
    uint64_t member;  /* and whom it concerns. */
    uint64_t level;   /* The lower feature level of both; it holds for the session. */
    uint64_t clock_ms;
};

void sync_put_words(struct buf *out, const void *words, size_t size);
/* Takes them from the front of *body; words that the peer lacks are 0. False if it is malformed. */
WARN_UNUSED bool sync_take_words(struct slice *body, void *words, size_t size);

void sync_put_item(struct buf *out, uint64_t stamp, struct slice key, struct slice value);
/* Takes one from the front of *body, as an ITEM_MERGE that borrows from it.
 * Errors: STATUS_NOT_FOUND  the body is empty; STATUS_MALFORMED. */
WARN_UNUSED enum status sync_take_item(struct slice *body, struct operation_item *item);
/* Does the body hold at most SYNC_ITEMS_MAX items, each of which a broker group may send or take?
 */
bool sync_items_valid(struct slice body);

#endif
