/* Does the archive have the packs of history that a state lists? The sweep and a restore ask. */
#ifndef BROKER_FEATURES_BACKUP_IO_PACK_SURVEY_H
#define BROKER_FEATURES_BACKUP_IO_PACK_SURVEY_H

#include "broker/machine/runs/queue_history.h"
#include "common/archive/archive.h"

struct surveyed_pack {
    uint64_t id;
    uint64_t lineage;
    uint32_t size;
    bool found; /* With that size. */
};

/* Valid when zeroed. */
struct pack_survey {
    struct surveyed_pack *packs; /* By rising id. */
    size_t count;
};

/* Notes the state's packs in the archive, dead ones too. The machine's thread. */
void pack_survey_begin(struct pack_survey *survey, const struct machine *machine);
void pack_survey_close(struct pack_survey *survey);

/* Lists their folders. Blocks; any thread. Errors: those of archive.h. */
WARN_UNUSED enum status pack_survey_run(struct pack_survey *survey, struct archive *archive,
                                        struct object_call *call, const char *group);

/* Did the listing lack this pack? */
bool pack_survey_lacks(const struct pack_survey *survey, uint64_t id);

struct pack_losses {
    uint64_t count;               /* Of packs with messages that the state retains. */
    uint64_t until_ms;            /* States before this time lack others as well; 0: none does. */
    char text[OBJECT_ERROR_SIZE]; /* For an operator; empty if `count` is 0. */
};

/* By the state as it is now, which may have dropped packs since. The machine's thread. */
void pack_survey_judge(const struct pack_survey *survey, const struct machine *machine,
                       const char *group, struct pack_losses *losses);

#endif
