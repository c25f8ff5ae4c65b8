/* Passes notes and connections between the broker groups' loops and the loop of the shared
 * connections. */
#include "raft-glue/net/shared_links_internal.h"

#include <stdlib.h>

struct arrival {
    struct list link;
    struct moved_stream stream;
    uint64_t process;
};

/* ---- Out ---- */

uint64_t shared_links_process(const struct shared_links *shared)
{
    return shared->options.process;
}

uint64_t shared_links_name(struct shared_links *shared)
{
    uv_mutex_lock(&shared->lock);
    shared->names += shared->names == UINT64_MAX ? 2 : 1;
    uint64_t name = shared->names;
    uv_mutex_unlock(&shared->lock);
    return name;
}

static struct shared_peer *find_or_add(struct shared_links *shared,
                                       const struct shared_route *route)
{
    LIST_FOREACH(at, &shared->peers)
    {
        struct shared_peer *peer = CONTAINER_OF(at, struct shared_peer, link);
        if (peer->route.process == route->process) {
            return peer;
        }
    }
    if (shared->peer_count == SHARED_PEERS_MAX) {
        return NULL;
    }
    struct shared_peer *peer = mem_alloc(sizeof *peer);
    *peer = (struct shared_peer){.route = *route, .group = *route->group, .state = PEER_WANTED};
    peer->route.group = &peer->group;
    list_append(&shared->peers, &peer->link);
    shared->peer_count++;
    return peer;
}

bool shared_links_send(struct shared_links *shared, const struct shared_route *route,
                       const struct wire_header *note)
{
    uv_mutex_lock(&shared->lock);
    struct shared_peer *peer = find_or_add(shared, route);
    bool sent = peer != NULL && peer->state == PEER_OPEN && peer->out.size < SHARED_OUT_MAX;
    bool news = peer != NULL && (peer->state == PEER_WANTED || (sent && peer->out.size == 0));
    if (sent) {
        wire_header_encode(note, buf_extend(&peer->out, WIRE_HEADER_SIZE));
    }
    uv_mutex_unlock(&shared->lock);
    if (news) {
        loop_mail_post(shared->options.seat, &shared->mail);
    }
    return sent;
}

void shared_peer_set_open(struct shared_links *shared, struct shared_peer *peer, bool open)
{
    uv_mutex_lock(&shared->lock);
    peer->state = open ? PEER_OPEN : PEER_DOWN;
    buf_clear(&peer->out);
    uv_mutex_unlock(&shared->lock);
}

void shared_peer_forget(struct shared_links *shared, struct shared_peer *peer)
{
    uv_mutex_lock(&shared->lock);
    list_remove(&peer->link);
    shared->peer_count--;
    uv_mutex_unlock(&shared->lock);
    buf_close(&peer->out);
    free(peer);
}

/* Starts wanted connections and writes queued notes. The walk may release the lock, because only
 * this loop removes peers, and never from within this function. */
static void serve_peers(struct shared_links *shared)
{
    uint8_t bytes[SHARED_OUT_MAX];
    uv_mutex_lock(&shared->lock);
    for (struct list *at = shared->peers.next; at != &shared->peers; at = at->next) {
        struct shared_peer *peer = CONTAINER_OF(at, struct shared_peer, link);
        size_t size = peer->out.size;
        if (peer->state == PEER_WANTED) {
            peer->state = PEER_CONNECTING;
            uv_mutex_unlock(&shared->lock);
            shared_sender_start(shared, peer);
            uv_mutex_lock(&shared->lock);
        } else if (size > 0) {
            memcpy(bytes, peer->out.data, size);
            buf_clear(&peer->out);
            uv_mutex_unlock(&shared->lock);
            shared_sender_write(peer, slice_of(bytes, size));
            uv_mutex_lock(&shared->lock);
        }
    }
    uv_mutex_unlock(&shared->lock);
}

/* ---- In ---- */

static struct slice key_of(const uint64_t *link)
{
    return slice_of(link, sizeof *link);
}

void shared_inbox_open(struct shared_links *shared, struct shared_inbox *inbox, uint64_t link)
{
    ASSERT(inbox->link == 0 && link != 0);
    uv_mutex_lock(&shared->lock);
    if (map_find(&shared->inboxes, key_of(&link)) == NULL) {
        inbox->link = link;
        map_put(&shared->inboxes, &inbox->node, key_of(&inbox->link));
    }
    uv_mutex_unlock(&shared->lock);
}

void shared_inbox_close(struct shared_links *shared, struct shared_inbox *inbox)
{
    if (inbox->link != 0) {
        uv_mutex_lock(&shared->lock);
        map_remove(&shared->inboxes, &inbox->node);
        uv_mutex_unlock(&shared->lock);
        inbox->link = 0;
        loop_mail_recall(inbox->seat, &inbox->mail);
    }
}

struct shared_notes shared_inbox_take(struct shared_links *shared, struct shared_inbox *inbox)
{
    uv_mutex_lock(&shared->lock);
    struct shared_notes notes = inbox->notes;
    inbox->notes.repeat.type = inbox->notes.report.type = NOTE_NONE;
    uv_mutex_unlock(&shared->lock);
    return notes;
}

void shared_links_receive(struct shared_links *shared, const struct wire_note *note)
{
    uv_mutex_lock(&shared->lock);
    struct map_node *node = map_find(&shared->inboxes, key_of(&note->link));
    if (node != NULL) {
        struct shared_inbox *inbox = CONTAINER_OF(node, struct shared_inbox, node);
        *(note->type == NOTE_REPEAT ? &inbox->notes.repeat : &inbox->notes.report) = *note;
        // Post under the lock, so that the inbox cannot be closed meanwhile.
        loop_mail_post(inbox->seat, &inbox->mail);
    }
    uv_mutex_unlock(&shared->lock);
}

void shared_links_adopt(struct shared_links *shared, struct node_stream *stream, int copy,
                        uint64_t process)
{
    struct arrival *arrival = mem_alloc(sizeof *arrival);
    *arrival = (struct arrival){.stream = node_stream_move_out(stream, copy, shared->options.tls),
                                .process = process};
    uv_mutex_lock(&shared->lock);
    list_append(&shared->arrivals, &arrival->link);
    uv_mutex_unlock(&shared->lock);
    loop_mail_post(shared->options.seat, &shared->mail);
}

static void serve_arrivals(struct shared_links *shared)
{
    uv_mutex_lock(&shared->lock);
    for (struct list *at; (at = list_pop(&shared->arrivals)) != NULL;
         uv_mutex_lock(&shared->lock)) {
        struct arrival *arrival = CONTAINER_OF(at, struct arrival, link);
        uv_mutex_unlock(&shared->lock);
        shared_receiver_start(shared, arrival->stream, arrival->process);
        free(arrival);
    }
    uv_mutex_unlock(&shared->lock);
}

/* ---- Life ---- */

static void on_mail(struct loop_mail *mail)
{
    struct shared_links *shared = CONTAINER_OF(mail, struct shared_links, mail);
    serve_peers(shared);
    serve_arrivals(shared);
}

struct shared_links *shared_links_new(const struct shared_links_options *options)
{
    ASSERT(options->process != 0);
    struct shared_links *shared = mem_zalloc(sizeof *shared);
    shared->options = *options;
    shared->mail.deliver = on_mail;
    shared->names = options->process;
    ASSERT(uv_mutex_init(&shared->lock) == 0);
    list_init(&shared->peers);
    list_init(&shared->arrivals);
    list_init(&shared->receivers);
    return shared;
}

void shared_links_close(struct shared_links *shared)
{
    ASSERT(shared->inboxes.count == 0);
    loop_mail_recall(shared->options.seat, &shared->mail);
    serve_arrivals(shared);
    shared_receivers_close(shared);
    LIST_FOREACH(at, &shared->peers)
    {
        struct shared_peer *peer = CONTAINER_OF(at, struct shared_peer, link);
        if (peer->sender != NULL) {
            shared_sender_close(peer);
        } else {
            shared_peer_forget(shared, peer);
        }
    }
}

void shared_links_free(struct shared_links *shared)
{
    map_close(&shared->inboxes);
    uv_mutex_destroy(&shared->lock);
    free(shared);
}
