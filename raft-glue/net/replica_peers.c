#include "raft-glue/net/replica_peers_internal.h"

#include "raft-glue/net/replica_listen.h"

#include <stdlib.h>

enum { SWEEP_EVERY_MS = 1000 };

void peers_released(struct replica_peers *peers)
{
    ASSERT(peers->handles > 0);
    if (--peers->handles == 0 && peers->closing) {
        void (*on_closed)(void *context) = peers->on_closed;
        void *context = peers->closed_context;
        free(peers);
        on_closed(context);
    }
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct replica_peers *peers = listener->data;
    if (status == 0 && !peers->closing) {
        incoming_accept(peers);
        peers_start_sweep(peers);
    }
}

static bool keeps_silent(const struct incoming *incoming, uint64_t now)
{
    switch (incoming->state) {
    case INCOMING_STRANGER:
        return now >= incoming->accepted_ms + STRANGER_TIMEOUT_MS;
    case INCOMING_FETCH:
        return fetch_session_silent(incoming->session);
    default:
        return false; // Who has nothing to say over a link need not.
    }
}

static void on_sweep(uv_timer_t *timer)
{
    struct replica_peers *peers = timer->data;
    uint64_t now = uv_now(peers->options.loop);
    peers->sweeping = false;
    LIST_FOREACH(node, &peers->incoming)
    {
        struct incoming *incoming = CONTAINER_OF(node, struct incoming, queue);
        if (keeps_silent(incoming, now)) {
            incoming_close(incoming);
        } else if (incoming->state != INCOMING_OPEN) {
            peers_start_sweep(peers);
        }
    }
}

void peers_start_sweep(struct replica_peers *peers)
{
    if (!peers->sweeping) {
        peers->sweeping = true;
        uv_timer_start(&peers->sweep, on_sweep, SWEEP_EVERY_MS, 0);
    }
}

enum status replica_peers_start(const struct replica_peers_options *options,
                                struct replica_peers **out, char **error)
{
    struct replica_peers *peers = mem_zalloc(sizeof *peers);
    peers->options = *options;
    bool fits = name_set(&peers->cluster, options->cluster);
    ASSERT(fits && name_set(&peers->group, options->group));
    list_init(&peers->incoming);
    enum status status = replica_listen(
        options->loop, &peers->listener,
        replica_bind_address(options->raft_bind, options->raft_host), on_connection, error);
    if (status != STATUS_OK) {
        free(peers);
        return status;
    }
    peers->listener.data = peers;
    uv_timer_init(options->loop, &peers->sweep);
    peers->sweep.data = peers;
    peers->handles = 2;
    *out = peers;
    return STATUS_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    peers_released(handle->data);
}

void replica_peers_close(struct replica_peers *peers, void (*on_closed)(void *context),
                         void *context)
{
    ASSERT(!peers->closing);
    peers->closing = true;
    peers->on_closed = on_closed;
    peers->closed_context = context;
    LIST_FOREACH(node, &peers->incoming)
    {
        incoming_close(CONTAINER_OF(node, struct incoming, queue));
    }
    for (size_t i = 0; i < peers->link_count; i++) {
        link_close(peers->links[i]);
    }
    peers->link_count = 0;
    uv_close((uv_handle_t *)&peers->listener, on_handle_closed);
    uv_close((uv_handle_t *)&peers->sweep, on_handle_closed);
}

struct link *peers_link_to(const struct replica_peers *peers, uint64_t id)
{
    for (size_t i = 0; i < peers->link_count; i++) {
        if (peers->links[i]->member.id == id) {
            return peers->links[i];
        }
    }
    return NULL;
}

static void drop_link(struct replica_peers *peers, size_t at)
{
    link_close(peers->links[at]);
    peers->links[at] = peers->links[--peers->link_count];
}

void replica_peers_set(struct replica_peers *peers, uint64_t id, struct host raft_host)
{
    struct replica_member member = {.id = id, .raft_host = raft_host};
    for (size_t i = 0; i < peers->link_count; i++) {
        struct host known = peers->links[i]->addresses[ADDRESS_GIVEN];
        if (peers->links[i]->member.id != id) {
            continue;
        }
        if (host_equals(known, raft_host)) {
            return;
        }
        drop_link(peers, i);
        break;
    }
    if (id != peers->options.self && !peers->closing && peers->link_count < LINKS_MAX) {
        peers->links[peers->link_count++] = link_start(peers, &member);
    }
}

void replica_peers_keep(struct replica_peers *peers, const uint64_t *ids, size_t count)
{
    for (size_t i = peers->link_count; i > 0; i--) {
        bool keep = false;
        for (size_t j = 0; j < count; j++) {
            keep = keep || ids[j] == peers->links[i - 1]->member.id;
        }
        if (!keep) {
            drop_link(peers, i - 1);
        }
    }
}

static void add_address(struct link *link, enum address_source source, struct host raft_host)
{
    if (link != NULL && raft_host.port != 0) {
        link->addresses[source] = raft_host;
    }
}

void replica_peers_suggest(struct replica_peers *peers, uint64_t id, struct host raft_host)
{
    add_address(peers_link_to(peers, id), ADDRESS_SUGGESTED, raft_host);
}

void replica_peers_address(const struct replica_peers *peers, uint64_t id, struct host *raft_host)
{
    const struct link *link = peers_link_to(peers, id);
    if (link != NULL) {
        *raft_host = link->member.raft_host;
    }
}

void peers_note(struct replica_peers *peers, const struct hello *hello)
{
    add_address(peers_link_to(peers, hello->sender), ADDRESS_OF_HELLO, hello->raft_host);
    struct peer_word *at = NULL;
    for (size_t i = 0; i < LINKS_MAX && at == NULL; i++) {
        uint64_t id = peers->words[i].id;
        at = id == hello->sender || id == 0 ? &peers->words[i] : NULL;
    }
    if (at == NULL) {
        at = &peers->words[peers->words_next++ % LINKS_MAX];
    }
    *at = (struct peer_word){
        .id = hello->sender,
        .client_host = hello->client_host,
        .draining = hello->draining,
        .short_of_space = hello->short_of_space,
        .disk_faulty = hello->disk_faulty,
        .report = at->report,
        .reported_ms = at->id == hello->sender ? at->reported_ms : 0,
    };
}

void peers_note_report(struct replica_peers *peers, uint64_t id, struct member_report report)
{
    // A stale loop time would make the sender's clock look ahead.
    uv_update_time(peers->options.loop);
    for (size_t i = 0; i < LINKS_MAX; i++) {
        if (peers->words[i].id == id) {
            peers->words[i].report = report;
            peers->words[i].reported_ms = uv_now(peers->options.loop);
        }
    }
}

static const struct peer_word *find_word(const struct replica_peers *peers, uint64_t id)
{
    static const struct peer_word silence;
    for (size_t i = 0; i < LINKS_MAX; i++) {
        if (peers->words[i].id == id) {
            return &peers->words[i];
        }
    }
    return &silence;
}

bool replica_peers_report(const struct replica_peers *peers, uint64_t id,
                          struct member_report *report, uint64_t *age_ms)
{
    const struct peer_word *word = find_word(peers, id);
    *report = word->report;
    *age_ms = uv_now(peers->options.loop) - word->reported_ms;
    return word->reported_ms != 0;
}

void replica_peers_send_reports(struct replica_peers *peers)
{
    for (size_t i = 0; i < peers->link_count; i++) {
        link_send_name(peers->links[i]);
        link_send_report(peers->links[i], peers->options.report_period_ms / 2,
                         peers->options.shares_heartbeats);
    }
}

void replica_peers_share_heartbeats(struct replica_peers *peers, bool shares)
{
    peers->options.shares_heartbeats = shares;
}

struct host replica_peers_client_host(const struct replica_peers *peers, uint64_t id)
{
    return find_word(peers, id)->client_host;
}

bool replica_peers_draining(const struct replica_peers *peers, uint64_t id)
{
    return find_word(peers, id)->draining;
}

/* Flags travel in the hello, so a change needs new connections. */
static void set_flag(struct replica_peers *peers, bool *flag, bool value)
{
    if (*flag == value) {
        return;
    }
    *flag = value;
    for (size_t i = 0; i < peers->link_count; i++) {
        link_renew(peers->links[i]);
    }
}

void replica_peers_drain(struct replica_peers *peers, bool draining)
{
    set_flag(peers, &peers->draining, draining);
}

void replica_peers_report_space(struct replica_peers *peers, bool short_of_space)
{
    set_flag(peers, &peers->short_of_space, short_of_space);
}

bool replica_peers_short_of_space(const struct replica_peers *peers, uint64_t id)
{
    return id == peers->options.self ? peers->short_of_space : find_word(peers, id)->short_of_space;
}

void replica_peers_report_disk(struct replica_peers *peers, bool faulty)
{
    set_flag(peers, &peers->disk_faulty, faulty);
}

bool replica_peers_disk_faulty(const struct replica_peers *peers, uint64_t id)
{
    return find_word(peers, id)->disk_faulty;
}

void replica_peers_renew_from(struct replica_peers *peers, uint64_t id)
{
    LIST_FOREACH(node, &peers->incoming)
    {
        struct incoming *incoming = CONTAINER_OF(node, struct incoming, queue);
        if (incoming->state == INCOMING_OPEN && incoming->from == id) {
            incoming_close(incoming);
        }
    }
}

void replica_peers_send(struct replica_peers *peers, const struct replica_outbound *outbound)
{
    struct link *link = peers_link_to(peers, outbound->to);
    if (link != NULL && !peers->closing) {
        link_send(link, outbound);
    }
}

void replica_peers_pause(struct replica_peers *peers, bool pause)
{
    if (peers->paused == pause) {
        return;
    }
    peers->paused = pause;
    LIST_FOREACH(node, &peers->incoming)
    {
        incoming_pause(CONTAINER_OF(node, struct incoming, queue), pause);
    }
}

bool replica_peers_connected(const struct replica_peers *peers, uint64_t id)
{
    const struct link *link = peers_link_to(peers, id);
    return link != NULL && link->state == LINK_OPEN;
}

enum link_trouble replica_peers_trouble(const struct replica_peers *peers, uint64_t id)
{
    const struct link *link = peers_link_to(peers, id);
    return link == NULL ? LINK_TROUBLE_NONE : link->attempts.lasting;
}

bool replica_peers_resyncing(const struct replica_peers *peers, uint64_t id)
{
    LIST_FOREACH(node, &peers->incoming)
    {
        const struct incoming *incoming = CONTAINER_OF(node, struct incoming, queue);
        if (incoming->state == INCOMING_FETCH && incoming->from == id) {
            return true;
        }
    }
    return false;
}

struct incoming *peers_link_from(const struct replica_peers *peers, uint64_t id)
{
    LIST_FOREACH(node, &peers->incoming)
    {
        struct incoming *incoming = CONTAINER_OF(node, struct incoming, queue);
        if (incoming->state == INCOMING_OPEN && incoming->from == id) {
            return incoming;
        }
    }
    return NULL;
}

uint32_t replica_peers_feature_level(const struct replica_peers *peers, uint64_t id)
{
    const struct incoming *incoming = peers_link_from(peers, id);
    return incoming == NULL ? 0 : incoming->feature_level;
}

void replica_peers_send_repair(struct replica_peers *peers, uint64_t id,
                               const struct repair_message *message, struct block *frames,
                               size_t size)
{
    struct link *link = peers_link_to(peers, id);
    if (link != NULL) {
        link_send_other(link, &(struct wire_header){.repair = *message, .body_size = size}, frames);
    }
}
