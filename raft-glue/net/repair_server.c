#include "raft-glue/net/repair_server.h"

#include <stdlib.h>

enum { READS_MAX = 2 };

struct repair_read {
    uv_work_t work;
    struct repair_server *server;
    uint64_t to;
    struct repair_message response;
    struct log_load load;
};

static void run_read(uv_work_t *work)
{
    log_load_run(&CONTAINER_OF(work, struct repair_read, work)->load);
}

/* The size of the leading verified frames that still belong to the requested gap. The log may have
 * been truncated during the read. */
static size_t usable_size(const struct repair_read *read)
{
    const struct segment_log *log = read->server->log;
    uint64_t last = segment_log_covers(log, &read->response.gap);
    struct slice bytes = slice_of(read->load.block->data, read->load.size);
    size_t size = 0;
    for (uint64_t i = 0; i < read->load.verified; i++) {
        struct log_frame frame;
        if (log_frame_decode(slice_from(bytes, size), segment_log_seed(log), &frame) != STATUS_OK ||
            frame.index > last || frame.term != segment_log_term(log, frame.index)) {
            break;
        }
        size += log_frame_size(frame.payload_size);
    }
    return size;
}

static void after_read(uv_work_t *work, int status)
{
    (void)status;
    struct repair_read *read = CONTAINER_OF(work, struct repair_read, work);
    struct repair_server *server = read->server;
    struct log_load *load = &read->load;
    uint64_t corrupt = load->status == STATUS_CORRUPT ? load->first_index + load->verified : 0;
    if (server->peers != NULL) {
        size_t size = usable_size(read);
        read->response.verdict = size > 0 ? REPAIR_FRAMES : REPAIR_UNKNOWN;
        replica_peers_send_repair(server->peers, read->to, &read->response, load->block, size);
    }
    segment_log_load_end(server->log, load);
    free(read);
    server->reads--;
    if (server->on_read != NULL) {
        server->on_read(server->context, corrupt);
    }
}

static bool begin_read(struct repair_server *server, uint64_t to,
                       const struct repair_message *response)
{
    struct log_load load;
    uint64_t first = response->gap.first;
    uint64_t last = segment_log_covers(server->log, &response->gap);
    if (last < first || server->reads == READS_MAX ||
        segment_log_load_begin(server->log, first, last, WIRE_BODY_TARGET, &load) != STATUS_OK) {
        return false;
    }
    struct repair_read *read = mem_alloc(sizeof *read);
    *read = (struct repair_read){.server = server, .to = to, .response = *response, .load = load};
    server->reads++;
    loop_work(server->loop, server->seat, WORK_ORDINARY, &read->work, run_read, after_read);
    return true;
}

void repair_server_handle(struct repair_server *server, const struct replica_inbound *request,
                          enum repair_standing standing)
{
    const struct log_gap *gap = &request->header.repair.gap;
    uint64_t term = segment_log_term(server->log, segment_log_last_index(server->log));
    struct repair_message response = {
        .type = REPAIR_RESPONSE,
        .gap = *gap,
        .from_leader = standing == REPAIR_LEADER && term >= gap->anchor_term,
    };
    if (gap->first < segment_log_first_index(server->log)) {
        response.verdict = REPAIR_TRIMMED;
    } else if (standing != REPAIR_FORGETFUL && segment_log_lacks(server->log, gap)) {
        response.verdict = REPAIR_ABSENT;
    } else if (begin_read(server, request->from, &response)) {
        return;
    }
    replica_peers_send_repair(server->peers, request->from, &response, NULL, 0);
}
