/* Apache stores a commit first and its marker a moment later. If a fence (source_fence.h) came
 * between them, the next check-back would commit the message again. So whoever lifts a fence finds
 * the last commits, and has their markers written, by a rollback: that stores nothing else. Pure;
 * any thread. */
#ifndef COMMON_REMOTING_LAST_COMMITS_H
#define COMMON_REMOTING_LAST_COMMITS_H

#include "common/remoting/command.h"
#include "common/remoting/message.h"

/* Sends ended well before the fence, so few commits came in its last moments. */
enum { LAST_COMMITS = 64 };

struct last_commit {
    int64_t position;
    int64_t half_position;
    uint64_t fingerprint; /* Of what it shares with its half message. */
};

/* Zeroed: empty. */
struct last_commits {
    size_t count;
    struct last_commit at[LAST_COMMITS];
};

/* Keeps the message if it is a commit, and among the last of those offered. */
void last_commits_offer(struct last_commits *commits, const struct message *message);

/* `stored` is what the broker has at the commit's half position. False if that is not its half
 * message. Otherwise *request writes the marker, and borrows from `stored` and the empty `scratch`.
 */
bool last_commit_marker(const struct last_commit *commit, struct slice stored,
                        struct command *request, struct buf *scratch);
/* Whether that request must be repeated after this response code. */
bool last_commit_marker_missed(int32_t code);

#endif
