/* The state of the backlogs service. Private to this folder. */
#ifndef BROKER_CORE_BACKLOGS_BACKLOG_PASSES_H
#define BROKER_CORE_BACKLOGS_BACKLOG_PASSES_H

#include "broker/core/backlogs/backlog_account.h"

enum pass_step {
    PASS_IDLE,
    PASS_CLEAR, /* Frees the account that this pass is going to fill. */
    PASS_LITE_CURSORS,
    PASS_READERS,
    PASS_OWN_READERS,
    PASS_TRANSACTIONS,
    PASS_LITE_RESULTS,
    PASS_MEASURE,
};

struct pass {
    enum pass_step step;
    enum pass_step first_step;
    bool waiting;      /* For the store. */
    uint64_t began_ms; /* Monotonic, as the next. */
    uint64_t next_ms;
    /* The time and index of the last entry that was applied before the pass began. */
    uint64_t began_log_ms;
    uint64_t began_index;
    int64_t work_left; /* In this turn, in queues. */
    struct buf cursor;
    const struct list *at; /* The backlog that the step has last handled; NULL: none. */
    struct backlog_account *done;
    struct backlog_account *next;
    struct backlog_account accounts[2];
};

struct backlogs {
    struct backlog_limits limits;
    struct pass main;
    /* The cursors of lite queues are in the store, and may be millions. They have a pass of their
     * own, whose last result serves a trim that cannot wait for the next. */
    struct pass lite;
    bool news;
    uint64_t logged_index; /* Losses up to this log index have had their log line. */
    uint64_t logged_total;
};

/* Proposes what is due for this reader. Call it within store_attempt(). */
void reader_keep_up(struct broker *broker, const struct topic_reader *reader);

/* Logs whether this subscription stops its topic, unless the log says so already. */
void stop_keep_up(struct broker *broker, struct subscription_row *row, bool stops);

/* Writes a log line for each loss that has grown since the last call. */
void loss_lines_write(struct broker *broker);

#endif
