/* Apache stores a commit first and its marker a moment later. If a fence (source_fence.h) came
 * between them, the next check-back would commit the message again. So whoever lifts a fence finds
 * the last commits, and has their markers written, by a rollback: that stores nothing else. Pure;
 * any thread. */
#ifndef COMMON_REMOTING_LAST_COMMITS_H
#define COMMON_REMOTING_LAST_COMMITS_H

#include "common/remoting/command.h"
#include "common/remoting/message.h"

enum {
    LAST_COMMITS = 64,        /* Of those before `since`: a marker may have been slow. */
    LATE_COMMITS_MAX = 65536, /* Of those behind it. */
};

struct last_commit {
    int64_t position;
    int64_t half_position;
    uint64_t fingerprint; /* Of what it shares with its half message. */
};

/* Zeroed, it is empty. Set `since` before the first offer. */
struct last_commits {
    /* A position that the commit log had reached before the stop. A master that has got its role
     * back stores any number of messages behind the commit that the stop overtook, and no clock
     * tells them apart. With INT64_MAX only the last ones count. */
    int64_t since;
    size_t early_count; /* These come first. */
    size_t count;
    bool overflowed;
    struct last_commit *at; /* Owned. */
};

void last_commits_close(struct last_commits *commits);
/* Keeps the message if it is a commit behind `since`, or among the last before it. */
void last_commits_offer(struct last_commits *commits, const struct message *message);

/* `stored` is what the broker has at the commit's half position. False if that is not its half
 * message. Otherwise *request writes the marker of *half_offset, and borrows from `stored` and the
 * empty `scratch`. */
bool last_commit_marker(const struct last_commit *commit, struct slice stored,
                        struct command *request, struct buf *scratch, int64_t *half_offset);
/* Whether that request must be repeated after this response code. */
bool last_commit_marker_missed(int32_t code);
/* Apache 5 responds when it has queued a marker, and stores the queue in order. So whoever writes
 * markers reads the last one back: this says whether a message of TOPIC_HALF_OP has it. */
bool last_commit_is_marked(const struct message *markers, int64_t half_offset);

#endif
