/* Serial numbers let a sender repeat a request whose outcome it does not know: a broker group
 * applies each number once (decision 0100).
 *
 * A serial travels as the request's remark, which no signature covers and other servers ignore. A
 * repeat has the code RAFTMQ_REPEAT, so that a server without serials rejects it instead of storing
 * a second copy. Pure; one thread for each numbering. */
#ifndef COMMON_REMOTING_SENDS_SERIAL_H
#define COMMON_REMOTING_SENDS_SERIAL_H

#include "common/base/list.h"
#include "common/base/slice.h"

struct command;

enum {
    SERIAL_TEXT_SIZE = 160,
    SERIAL_AGE_MAX_MS =
        60000,              /* An older repeat gets a result only if its first attempt has one. */
    SERIALS_PER_CALL = 256, /* A gRPC call numbers its messages from its serial on. */
};

/* The gRPC metadata with a serial's text. */
#define SERIAL_METADATA "x-raftmq-serial"
/* The gRPC metadata of another call than a send that a gateway may have got before. */
#define REPEAT_METADATA "x-raftmq-repeat"

struct serial {
    uint64_t sender; /* Random; 0: there is no serial. */
    uint64_t sequence;
    uint64_t settled; /* The sender awaits nothing below this sequence. */
    uint64_t after;   /* A sequence that must be applied or settled first; or 0. */
    uint32_t age_ms;  /* Since the first attempt whose outcome is unknown; 0: there is none. */
    bool probe;       /* Only return the earlier result, or make sure that there will be none. */
};

bool serial_valid(const struct serial *serial);

/* The text, which borrows from `to`. `code` is the request's own. */
struct slice serial_format(const struct serial *serial, int32_t code, char to[SERIAL_TEXT_SIZE]);
/* False, with *serial zeroed, if the text is no valid serial. */
bool serial_parse(struct slice text, struct serial *serial, int32_t *code);

/* Sets the remark, which borrows from `text`, and a repeat's code. */
void command_set_serial(struct command *request, const struct serial *serial,
                        char text[SERIAL_TEXT_SIZE]);

/* age_ms of a repeat, from monotonic times. */
uint32_t serial_age_ms(uint64_t first_ms, uint64_t now_ms);

/* A sender's numbers. It must not move. */
struct numbering {
    uint64_t sender;
    uint64_t next;
    struct list open; /* Tickets, ascending. */
};

/* Keeps a sequence, and all later ones, from being settled. A zeroed ticket is closed. */
struct ticket {
    struct list link;
    uint64_t sender;
    uint64_t sequence;
};

void numbering_init(struct numbering *numbering, uint64_t entropy);
/* After STATUS_SERIAL_TAKEN: the process may be a copy, as of a virtual machine. The entropy should
 * therefore include the time. */
void numbering_renew(struct numbering *numbering, uint64_t entropy);

/* Takes `count` sequences, in place of any that the ticket had. */
void ticket_open(struct ticket *ticket, struct numbering *numbering, uint64_t count);
/* For a first attempt under an open ticket. */
struct serial ticket_serial(const struct ticket *ticket, const struct numbering *numbering);

static inline bool ticket_is_open(const struct ticket *ticket)
{
    return list_linked(&ticket->link);
}

static inline void ticket_close(struct ticket *ticket)
{
    list_remove(&ticket->link);
}

#endif
