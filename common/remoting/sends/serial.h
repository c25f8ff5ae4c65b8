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
    /* A repeat that is older than this is not applied; it gets a result only if its first attempt
     * has one. */
    SERIAL_AGE_MAX_MS = 60000,
    /* The sequence numbers that a gRPC call reserves. It numbers its messages from its own serial
     * on. */
    SERIALS_PER_CALL = 256,
};

/* The gRPC metadata key whose value is a serial in text form. */
#define SERIAL_METADATA "x-raftmq-serial"
/* The gRPC metadata key that marks a call, other than a send, as a retry that a gateway may have
 * received before. */
#define REPEAT_METADATA "x-raftmq-repeat"

struct serial {
    uint64_t sender; /* The sender's random id; 0: there is no serial. */
    uint64_t sequence;
    uint64_t settled; /* The sender waits for no result of a sequence below this. */
    /* A sequence that must be applied first, unless the sender no longer waits for it; 0: none. */
    uint64_t after;
    /* The time since the first attempt whose outcome is unknown; 0 if there was no such attempt. */
    uint32_t age_ms;
    /* Do not apply the request: only return the earlier attempt's result, or make sure that it will
     * have none. */
    bool probe;
};

bool serial_valid(const struct serial *serial);

/* Returns the serial in text form, which borrows from `to`. `code` is the request's original
 * code. */
struct slice serial_format(const struct serial *serial, int32_t code, char to[SERIAL_TEXT_SIZE]);
/* Returns false, with *serial zeroed, if the text is not a valid serial. */
bool serial_parse(struct slice text, struct serial *serial, int32_t *code);

/* Puts the serial into the request's remark, which borrows from `text`. For a repeat, also sets the
 * code to RAFTMQ_REPEAT. */
void command_set_serial(struct command *request, const struct serial *serial,
                        char text[SERIAL_TEXT_SIZE]);

/* Computes serial.age_ms for a repeat, from monotonic times. */
uint32_t serial_age_ms(uint64_t first_ms, uint64_t now_ms);

/* Issues one sender's sequence numbers. The struct must not move in memory. */
struct numbering {
    uint64_t sender;
    uint64_t next;
    struct list open; /* The open tickets, in ascending order of sequence. */
};

/* A request's hold on its sequence number. While the ticket is open, serial.settled cannot pass
 * that number. A zeroed ticket is closed. */
struct ticket {
    struct list link;
    uint64_t sender;
    uint64_t sequence;
};

void numbering_init(struct numbering *numbering, uint64_t entropy);
/* Picks a new sender id. Call it after STATUS_SERIAL_TAKEN, which means that this process may be a
 * clone, as of a virtual machine. The entropy should therefore include the time. */
void numbering_renew(struct numbering *numbering, uint64_t entropy);

/* Gives the ticket `count` new sequence numbers, in place of any that it had. */
void ticket_open(struct ticket *ticket, struct numbering *numbering, uint64_t count);
/* The serial for the first attempt of a request. The ticket must be open. */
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
