/* What a pop would take of one queue: messages that are due again, and new ones that pass its
 * filter. Only advice: apply decides. Loop thread only. Source: PopMessageProcessor. */
#ifndef BROKER_CORE_CONSUME_POP_LOOK_H
#define BROKER_CORE_CONSUME_POP_LOOK_H

#include "broker/core/channel/message_filter.h"
#include "broker/core/read/reader.h"
#include "broker/core/read/sieve.h"

enum pop_found {
    POP_NOTHING,
    POP_TAKE,  /* Messages. */
    POP_MOVE,  /* None, but the group is to stand elsewhere: it begins, or all were filtered. */
    POP_SIEVE, /* New ones must be read to know whether they pass. */
    POP_DEAD_LETTER, /* The one message has used up its retries. */
    POP_BEHIND,      /* It goes by priority, and must wait for another pop of this queue to end. */
};

struct pop_message {
    struct message_ref ref;
    int32_t queue_id; /* Set in a pop_batch. */
    uint32_t repeats; /* Deliveries before this one. */
    uint64_t first_pop_ms;
    uint64_t last_pop_ms;
};

struct pop_choice {
    enum pop_found found;
    bool full;  /* There is more, but too much is not acknowledged. */
    bool retry; /* Its first message was delivered and not acknowledged. */
    int32_t queue_id;
    int64_t from;  /* Where the group stands; POP_FROM_NOWHERE. */
    int64_t start; /* Where it goes on. */
    int64_t next;  /* Where it is to stand. */
    uint32_t room; /* For new messages. */
    uint32_t count;
    struct pop_message messages[POP_OFFSETS_MAX]; /* By offset. */
};

enum pop_purpose {
    POP_TO_TAKE, /* POP_MESSAGE */
    POP_TO_TELL, /* NOTIFICATION: only whether there is something. */
    POP_TO_SHOW, /* PEEK_MESSAGE: the messages, which nobody gets by it. */
};

/* A consumer of lite topics that pops its group's retry topic (lite_replay_mark()). */
struct lite_reader {
    struct name parent;
    struct name client; /* Empty: the pop is not of that kind. */
};

/* A request for messages once it has been checked. Holds its filter. */
struct pop {
    struct reply_to to;
    enum pop_purpose purpose;
    struct name group;
    struct name topic;
    int32_t queue_id; /* Negative: any. */
    bool ranked;      /* The highest queue comes first, */
    int32_t rank_min; /* and those below this one are left alone. */
    uint32_t messages_max;
    uint32_t bytes_max; /* One message may be larger. */
    uint64_t origin;    /* pop_origin() of the topic whose retried messages it wants; 0: any. */
    uint64_t invisible_ms;
    uint64_t attempt;        /* As in struct operation_pop. */
    bool dead_letter_failed; /* Exhausted messages are delivered once more instead. */
    uint64_t deadline_ms;    /* Monotonic; 0: answer at once. */
    uint32_t refusals;       /* By apply, because somebody was quicker. */
    uint32_t moves;          /* Of its group, past messages that it does not want. */
    bool from_max;           /* A group that is new to the queue begins at its end. */
    bool subscribes;         /* It has yet to store where the group begins; see pop_subscribe.h. */
    bool watches;            /* See pop_watch.h. */
    struct message_filter *filter;
    struct lite_reader lite;
};

void pop_look(struct broker *broker, const struct pop *pop, const struct queue *queue,
              struct pop_choice *choice);

/* Where a group without an offset in this queue begins. Reads the index. */
int64_t pop_first_offset(struct broker *broker, const struct pop *pop, const struct queue *queue);

/* How the state names the original topic of a message in a retry topic; 0 for an empty name. */
static inline uint64_t pop_origin(struct slice topic)
{
    return topic.size == 0 ? 0 : map_hash(topic) | 1;
}

/* Whether the group's retry topic has messages that no registered consumer will take, and that may
 * belong to this topic. */
bool pop_replayed_waiting(const struct broker *broker, struct slice group, struct slice origin);

/* The sieve has found these messages, back to back, and looked up to offset_next. */
void pop_choose_sieved(const struct queue *queue, const struct sieved *sieved,
                       struct pop_choice *choice);

#endif
