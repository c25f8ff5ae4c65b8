/* The bodies of RAFTMQ_LOG_READ and RAFTMQ_STANDBY, by which a standby follows the log of its
 * source (docs/decisions/0099). Feature level 4.
 *
 * LOG_READ goes to the source's leader, and takes STANDBY_READ and STANDBY_IMAGE. STANDBY goes to a
 * member of the standby with FIELD_MIRROR, and takes all actions for that member's copy.
 *
 * A request is a standby_call. The response to the first two actions is a log_piece, and that to
 * the others a copy_state. Each travels as in sync_wire.h, and bytes may follow it. Pure. */
#ifndef BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_WIRE_H
#define BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_WIRE_H

#include "broker/features/record/requests/sync_wire.h"

enum { STANDBY_PIECE_MAX = LIMITS_PICK(4 * 1024, 32) * 1024 };

/* Action 0 only asks whether the caller is admitted. */
enum standby_action {
    /* Responds with the committed frames behind `after`, up to entry `last` unless that is 0: at
     * most `size` bytes, or one frame. After entry 0 they begin where the log does. */
    STANDBY_READ = 1,
    /* Responds with the piece at `offset` of an image of the store. Image 0 begins one.
     * STATUS_STALE: begin again. */
    STANDBY_IMAGE = 2,
    /* Begins a session, so that no earlier change can arrive late. The member must be in `term`, or
     * lead if that is 0. JSON follows the response: "groups", with ';' between the cluster's broker
     * groups, and "members": [{"id", "voter", "raft", "client"}]. */
    STANDBY_STATE = 3,
    /* These three need the session. */
    STANDBY_APPEND = 4, /* Frames follow. With `seeds`, they are for the seed. */
    STANDBY_LOAD = 5,   /* A piece of the seed's image follows; offset 0 begins it anew. */
    STANDBY_DROP = 6,   /* Deletes the seed. */
    STANDBY_HASH = 7,   /* Fills in `hash`, which reads the whole store. */
    /* JSON follows the response, with sentences about what a switch would lack: "history" and
     * "users". */
    STANDBY_INSPECT = 8,
    STANDBY_PREPARE = 9, /* In MIRROR_TAKING_OVER: ends the copy as the notes say. */
    STANDBY_SWITCH = 10, /* The prepared copy replaces the member's data. */
};

/* The last entry of a copy. */
struct log_head {
    uint64_t lineage; /* 0: not known. */
    uint64_t index;   /* 0: there is none. */
    uint64_t term;
    uint64_t position;
    uint64_t crc; /* Of its payload. */
};

/* Every member of these three is a u64, or a struct of them. */
struct standby_call {
    uint64_t action;
    uint64_t term;
    uint64_t session;
    struct log_head after;
    uint64_t last;
    uint64_t size;
    uint64_t image;
    uint64_t offset;
    uint64_t ends; /* 1: it is the image's last piece. */
    uint64_t seeds;
    uint64_t checksum_seed; /* Of the frames, as log_piece stated it. */
};

enum follow_verdict {
    FOLLOW_CONTINUES,
    FOLLOW_TRIMMED,  /* Retention has taken the next entry. */
    FOLLOW_FOREIGN,  /* The log is of another lineage. */
    FOLLOW_DIVERGED, /* It lacks the reader's last entry. */
};

struct log_piece {
    uint64_t verdict; /* No frames follow unless it is FOLLOW_CONTINUES. */
    uint64_t last;    /* Of the frames; 0: there are none. */
    uint64_t end;     /* The last committed entry. */
    uint64_t stored;  /* Messages of any kind, ever. */
    uint64_t level;
    uint64_t checksum_seed;
    uint64_t image;
    uint64_t ends;
};

enum copy_stage {
    COPY_NONE,
    COPY_HELD,
    COPY_ENDING, /* A crash has interrupted STANDBY_PREPARE. `head` is not known. */
    COPY_READY,
};

/* A seed is a copy that is not whole yet: first its log, then an image of the store. */
struct copy_state {
    uint64_t stage;
    struct log_head head;
    struct log_head seed;
    uint64_t loaded; /* 1: the seed has its image, and waits for the log to reach it. */
    /* Of the state at `head`. */
    uint64_t stored;
    uint64_t halves;
    uint64_t delays;
    uint64_t topics;
    uint64_t clock_ms;
    uint64_t fenced; /* 1: for a cut-over that has not switched. */
    uint64_t hash;
    /* Of the member. */
    uint64_t node;
    uint64_t term;
    uint64_t level;
    uint64_t session;
};

/* What a log knows, for follow_judge(). */
struct log_reach {
    uint64_t lineage; /* 0: not known. */
    uint64_t first;
    uint64_t end;
    uint64_t end_term;
    struct log_head at; /* At the reader's index. Only the term, or 0, if that is before `first`. */
};

enum follow_verdict follow_judge(const struct log_head *reader, const struct log_reach *log);

static inline bool log_heads_equal(const struct log_head *a, const struct log_head *b)
{
    return a->index == b->index && a->term == b->term && a->position == b->position &&
           a->crc == b->crc;
}

#endif
