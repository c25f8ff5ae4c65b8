/* Prevents duplicate commits when an Apache broker is unfenced (source_fence.h).
 *
 * Apache stores a committed message first. A moment later it stores a marker in TOPIC_HALF_OP,
 * which says that the half message is resolved. If the fence came between the two, the next
 * check-back would commit the message again. So the code that lifts a fence finds the last commits,
 * and has their markers written by sending rollbacks, which store nothing else.
 *
 * No setting pauses the check-backs of a half message with its own immunity time, so one may come
 * after the broker has its old role back and before the marker. If such a commit lacks its marker,
 * only an operator lifts the fence. Pure; any thread. */
#ifndef COMMON_REMOTING_MIRROR_LAST_COMMITS_H
#define COMMON_REMOTING_MIRROR_LAST_COMMITS_H

#include "common/remoting/command.h"
#include "common/remoting/draft.h"
#include "common/remoting/message.h"

enum {
    /* How many commits before last_commits.since are kept, since their markers may have been
     * slow. */
    LAST_COMMITS = 64,
    LATE_COMMITS_MAX = 65536, /* The most commits after last_commits.since that are kept. */
};

struct last_commit {
    int64_t position;
    int64_t half_position;
    uint64_t fingerprint; /* A hash of the fields that the commit shares with its half message. */
    bool immune;          /* The message has its own immunity time (PROPERTY_CHECK_IMMUNITY). */
};

/* The commits whose markers may be missing. A zeroed struct is empty; set `since` before the first
 * last_commits_offer(). */
struct last_commits {
    /* A position that Apache's commit log had reached before the fence stopped it. All commits
     * after it are kept: a master that has got its role back stores any number of messages after
     * the interrupted commit, and no clock tells them apart. With INT64_MAX, only the last
     * LAST_COMMITS are kept. */
    int64_t since;
    size_t early_count; /* The number of commits up to `since`, which come first in `at`. */
    size_t count;
    bool overflowed;
    struct last_commit *at; /* An owned array of `count` commits. */
};

void last_commits_close(struct last_commits *commits);
/* Keeps the message if it is a commit after `since`, or among the last LAST_COMMITS before that. */
void last_commits_offer(struct last_commits *commits, const struct message *message);

/* Builds the rollback request that makes Apache write a commit's marker, and sets *half_offset.
 * `stored` is what the broker has at the commit's half position; returns false if that is not the
 * commit's half message. *request borrows from `stored`. */
bool last_commit_marker(const struct last_commit *commit, struct slice stored,
                        struct draft *request, int64_t *half_offset);
/* Whether the request from last_commit_marker() must be repeated after this response code. */
bool last_commit_marker_missed(int32_t code);
/* True if `markers`, the body of a message of TOPIC_HALF_OP, lists the half offset. Callers use it
 * to read back their last marker, because Apache 5 responds as soon as it has queued a marker, and
 * stores the queue in order. */
bool last_commit_is_marked(struct slice markers, int64_t half_offset);

/* The newest LAST_COMMITS messages of TOPIC_HALF_OP, which list resolved half messages. A zeroed
 * struct is empty. */
struct last_markers {
    struct buf bodies;
    size_t count;
    int64_t position; /* The lowest commit log position of these messages. */
};

void last_markers_add(struct last_markers *markers, const struct message *message);
/* True if the commit needs last_commit_may_repeat(): it has its own immunity time, and is too new
 * for its marker to be older than `markers`. */
bool last_commit_needs_look(const struct last_commit *commit, const struct last_markers *markers);
/* True if the commit's marker is not among `markers`; then appends to `why` the reason that the
 * fence must stay, which quotes the message's key. `stored` is as for last_commit_marker(). */
bool last_commit_may_repeat(const struct last_commit *commit, struct slice stored,
                            const struct last_markers *markers, struct buf *why);

#endif
