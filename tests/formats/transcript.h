/* A transcript says what a state machine made of a log: each operation's status, the state hashes,
 * and every row of several checkpoints. Two builds that write the same transcript agree on the
 * meaning of that log, and can open each other's stores.
 *
 * It is a sequence of records: u8 kind, u32 size, body. Integers are little-endian. */
#ifndef TESTS_FORMATS_TRANSCRIPT_H
#define TESTS_FORMATS_TRANSCRIPT_H

#include "common/base/buf.h"

enum transcript_kind {
    TRANSCRIPT_ENTRY = 'E',  /* u64 index, u64 position, payload. */
    TRANSCRIPT_RESULT = 'O', /* u8 each: operation type, its version, status, feature level. */
    TRANSCRIPT_HASH = 'H',   /* u64 state hash. */
    TRANSCRIPT_KEY = 'K',    /* Of a stored row; its value follows. */
    TRANSCRIPT_VALUE = 'V',
    /* A golden file is a sequence of these two. */
    TRANSCRIPT_NAME = 'N',  /* The test that wrote the next log. */
    TRANSCRIPT_WHOLE = 'T', /* Its transcript. */
};

struct transcript_record {
    enum transcript_kind kind;
    struct slice body; /* Borrowed. */
};

/* Takes the first record off `rest`; false at its end. */
bool transcript_next(struct slice *rest, struct transcript_record *record);
void transcript_put(struct buf *out, enum transcript_kind kind, struct slice body);

/* Applies the entries among `records` to an empty machine, which restarts from its store at each
 * checkpoint, and appends the transcript. Aborts if a store does not open. */
void transcript_write(struct slice records, struct buf *out);

#endif
