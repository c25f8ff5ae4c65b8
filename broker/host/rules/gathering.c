#include "broker/host/rules/gathering.h"

enum gather_verdict gathering_decide(struct gathering *gathering, size_t size, bool writing)
{
    if (size < GATHER_SIZE && writing) {
        return GATHER_AWAIT_WRITE;
    }
    if (size < GATHER_SIZE && size != gathering->seen_size && gathering->looks < GATHER_LOOKS_MAX) {
        gathering->seen_size = size;
        gathering->looks++;
        return GATHER_LOOK_AGAIN;
    }
    *gathering = (struct gathering){0};
    return GATHER_PROPOSE;
}
