/* Apache stores a commit first and its marker a moment later. If a fence (source_fence.h) came
 * between them, the next check-back would commit the message again. So whoever lifts a fence finds
 * the last commits, and has their markers written, by a rollback: that stores nothing else.
 *
 * No setting holds the check-backs of a half message with its own immunity time, so one may come
 * between the broker's old role and the marker. If such a commit lacks its marker, only an operator
 * lifts the fence. Pure; any thread. */
#ifndef COMMON_REMOTING_MIRROR_LAST_COMMITS_H
#define COMMON_REMOTING_MIRROR_LAST_COMMITS_H

#include "common/remoting/command.h"
#include "common/remoting/draft.h"
#include "common/remoting/message.h"

enum {
    LAST_COMMITS = 64,        /* Of those before `since`: a marker may have been slow. */
    LATE_COMMITS_MAX = 65536, /* Of those behind it. */
};

struct last_commit {
    int64_t position;
    int64_t half_position;
    uint64_t fingerprint; /* Of what it shares with its half message. */
    bool immune;          /* It has its own immunity time. */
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
 * message. Otherwise *request writes the marker of *half_offset, and borrows from `stored`. */
bool last_commit_marker(const struct last_commit *commit, struct slice stored,
                        struct draft *request, int64_t *half_offset);
/* Whether that request must be repeated after this response code. */
bool last_commit_marker_missed(int32_t code);
/* Apache 5 responds when it has queued a marker, and stores the queue in order. So whoever writes
 * markers reads the last one back. `markers` is the body of a message of TOPIC_HALF_OP. */
bool last_commit_is_marked(struct slice markers, int64_t half_offset);

/* The newest LAST_COMMITS messages of TOPIC_HALF_OP. Zeroed, it has none. */
struct last_markers {
    struct buf bodies;
    size_t count;
    int64_t position; /* The lowest. */
};

void last_markers_add(struct last_markers *markers, const struct message *message);
/* Whether the commit is immune, and too new to have its marker among older ones. */
bool last_commit_needs_look(const struct last_commit *commit, const struct last_markers *markers);
/* With `stored` as for last_commit_marker(): if its marker is missing, puts why the fence must stay
 * into `why`. That quotes the message's key. */
bool last_commit_may_repeat(const struct last_commit *commit, struct slice stored,
                            const struct last_markers *markers, struct buf *why);

#endif
