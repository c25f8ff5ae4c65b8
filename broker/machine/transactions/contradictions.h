/* Decisions that contradict a final outcome, from feature level 4 on. The outcome stands, and the
 * transaction is listed with its message until an operator resends or dismisses it.
 *
 * The records are paged rows: reads fail as paged_get() does, and borrow as it does. Times are the
 * log's, in milliseconds. Loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_CONTRADICTIONS_H
#define BROKER_MACHINE_TRANSACTIONS_CONTRADICTIONS_H

#include "broker/machine/machine.h"

/* Bytes of listed messages in the store. Further ones have their body only while the log does. */
enum { CONTRADICTED_SIZE_MAX = LIMITS_PICK(1024 * 1024, 16) * 1024 };

/* Retention deletes the records of the first and the last stage. */
enum record_stage {
    /* Not contradicted: an outcome that has left memory before its sender spoke. */
    STAGE_UNCONFIRMED,
    STAGE_NOTED, /* The leader has yet to copy its message. */
    STAGE_LISTED,
    STAGE_CLOSED,
    RECORD_STAGES,
};

enum decider { BY_SENDER, BY_CHECK, BY_OPERATOR, BY_RETENTION, DECIDERS };

enum recorded_outcome {
    OUTCOME_ROLLED_BACK,
    OUTCOME_COMMITTED, /* Here, or in the group of a twin. */
    OUTCOME_YIELDED,   /* To a copy with its id and body, whose properties are unknown. */
    RECORDED_OUTCOMES,
};

struct outcome_record {
    enum record_stage stage;
    enum recorded_outcome outcome;
    enum decider decider;
    enum decider objector;
    uint64_t position; /* These as in struct transaction. */
    int64_t half_offset;
    uint32_t size;
    uint32_t crc;
    int32_t queue_id;
    uint32_t attempts;
    struct delay delay;
    uint64_t stored_ms;
    uint64_t last_check_ms;
    uint64_t decided_ms;
    uint64_t noted_ms;
    uint64_t resent_as; /* The position of the half message that replaces it; 0: none. */
    uint32_t kept_size; /* Bytes of its copy in the store. */
    struct name producer_group;
    struct name topic; /* Empty if it had been deleted. */
};

struct contradiction_counts {
    uint64_t noted;
    uint64_t open;        /* Noted or listed, */
    uint64_t undelivered; /* and those of them that can be sent anew. */
    uint64_t kept_size;
};
struct contradiction_counts machine_contradiction_counts(const struct machine *machine);

/* The half message's record of the latest stage. */
WARN_UNUSED enum status machine_record_find(const struct machine *machine, uint64_t position,
                                            struct outcome_record *record);
/* The first record of a stage at or above a position. A miss loads `ahead` of them. */
WARN_UNUSED enum status machine_record_from(const struct machine *machine, enum record_stage stage,
                                            uint64_t position, uint32_t ahead,
                                            struct outcome_record *record);
/* The copy of a listed message. It lacks its body unless it has the record's size. */
WARN_UNUSED enum status machine_record_message(const struct machine *machine,
                                               const struct outcome_record *record,
                                               struct slice *message);

#endif
