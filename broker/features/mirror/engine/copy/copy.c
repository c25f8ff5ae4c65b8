#include "broker/features/mirror/engine/copy/copy.h"

enum { SCAN_PULLS_MAX = 64, PULL_SIZE_GUESS = 32 * 1024, BURST_MS = 250 };

void copy_init(struct copy *copy, struct context *context, const json_t *description)
{
    *copy = (struct copy){.scans.slots_max = SCAN_PULLS_MAX, .credit_ms = context->now_ms};
    source_init(&copy->source, context, description);
    metadata_init(&copy->metadata, context);
    copier_init(&copy->copier, context);
}

void copy_close(struct copy *copy, struct context *context)
{
    ASSERT(copy->scans.slots == 0);
    source_life_close(&copy->life);
    dropped_close(&copy->dropped);
    offsets_release(&copy->offsets);
    continuity_close(&copy->continuity);
    metadata_close(&copy->metadata);
    copier_close(&copy->copier);
    source_release(&copy->source, context);
}

void copy_halt(struct copy *copy, struct context *context)
{
    dropped_close(&copy->dropped);
    continuity_close(&copy->continuity);
    metadata_close(&copy->metadata);
    metadata_init(&copy->metadata, context);
    copier_close(&copy->copier);
    copier_init(&copy->copier, context);
    peer_close(&context->master_bulk);
    peer_close(&context->home_bulk);
}

/* Applies the rate limit; returns true if pulls must pause. A low rate also limits the number of
 * concurrent pulls, because a response's size is known only when it arrives. */
static bool throttle(struct copy *copy, const struct context *context, int64_t rate)
{
    uint64_t bytes = copy->copier.flow.bytes + copy->scans.bytes;
    uint64_t elapsed_ms = context->now_ms - copy->credit_ms;
    rate = context->unthrottled || rate > INT64_MAX / 4096 ? 0 : rate;
    int64_t earned = rate * (int64_t)(elapsed_ms < 1000 ? elapsed_ms : 1000) / 1000;
    int64_t burst = rate * BURST_MS / 1000;
    copy->credit = rate <= 0 ? 0 : copy->credit + earned - (int64_t)(bytes - copy->charged);
    copy->credit = copy->credit < burst ? copy->credit : burst;
    copy->credit_ms = earned > 0 || rate <= 0 ? context->now_ms : copy->credit_ms;
    copy->charged = bytes;
    size_t pulls = rate <= 0 ? SIZE_MAX : (size_t)(burst / PULL_SIZE_GUESS) + 1;
    copy->copier.flow.slots_max = pulls < COPY_PULLS_MAX ? pulls : COPY_PULLS_MAX;
    copy->scans.slots_max = pulls < SCAN_PULLS_MAX ? pulls : SCAN_PULLS_MAX;
    return copy->credit < 0;
}

/* Copies consumer offsets. Those of a raftmq source are used only after a later check has shown
 * that the source has not lost its data. */
static void copy_offsets(struct copy *copy, struct context *context)
{
    if (context->apache || !copy->offsets.unconfirmed ||
        rounds_await(context, &copy->life.rounds, &copy->life_ticket)) {
        copy->offsets.unconfirmed = false;
        offsets_step(&copy->offsets, context, &copy->copier);
    }
}

void copy_step(struct copy *copy, struct context *context, int64_t rate)
{
    source_step(&copy->source, context);
    if (source_loss(context).size > 0) {
        return;
    }
    if (!context->apache) {
        source_life_step(&copy->life, context);
        // Copy nothing before the first identity check: the source may have been replaced by
        // another cluster, whose offsets mean nothing here.
        if (copy->life.rounds.completed == 0) {
            return;
        }
    }
    metadata_step(&copy->metadata, context, &copy->source, &copy->copier, &copy->life.rounds);
    copy->scans.paused = throttle(copy, context, rate);
    copier_step(&copy->copier, context, copy->scans.paused);
    if (copy->metadata.rounds.completed > 0) {
        continuity_step(&copy->continuity, context, &copy->copier);
        copy_offsets(copy, context);
    }
    if (copy->offsets.rounds.completed > 0) {
        dropped_step(&copy->dropped, context, &copy->metadata, &copy->offsets, &copy->copier,
                     &copy->life.rounds);
    }
}
