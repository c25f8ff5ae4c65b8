#include "broker/host/node_view.h"

#include "broker/host/group_feed.h"
#include "common/base/rejections.h"
#include "common/remoting/diagnosis/mishaps.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { MISHAPS_MAX = 64 };

struct node_board {
    uv_mutex_t lock; /* Keeps the newest view alive while a reader takes its reference. */
    struct node_view *_Atomic newest;
    bool monitored;
    struct record_obstacle obstacle;          /* Guarded by `lock`. */
    struct mishap_event mishaps[MISHAPS_MAX]; /* Guarded by `lock`. */
    _Atomic size_t mishap_count;
    struct node_signals signals;
};

struct node_view *node_view_new(const struct settings *settings, struct topology *topology)
{
    struct node_view *view = mem_alloc(sizeof *view);
    atomic_init(&view->references, 1);
    view->topology = topology;
    memset(view->feeds, 0, sizeof view->feeds);
    replica_plan_make(settings, topology, &view->plan);
    return view;
}

void node_view_release(struct node_view *view)
{
    if (view == NULL || atomic_fetch_sub(&view->references, 1) > 1) {
        return;
    }
    for (size_t i = 0; i < view->plan.count; i++) {
        group_feed_release(view->feeds[i]);
    }
    free(view->topology);
    free(view);
}

struct node_board *node_board_new(const struct settings *settings, bool monitored)
{
    struct node_board *board = mem_zalloc(sizeof *board);
    int failed = uv_mutex_init(&board->lock);
    ASSERT(failed == 0);
    board->newest = node_view_new(settings, NULL);
    board->monitored = monitored;
    board->signals.connections =
        node_connections_new(&settings->floating, &board->signals.floating);
    board->signals.rejections = rejections_new(clock_system(), settings->finding_delay_ms);
    return board;
}

void node_board_free(struct node_board *board)
{
    node_view_release(board->newest);
    node_connections_free(board->signals.connections);
    rejections_free(board->signals.rejections);
    uv_mutex_destroy(&board->lock);
    free(board);
}

bool node_board_monitored(const struct node_board *board)
{
    return board->monitored;
}

struct node_signals *node_board_signals(struct node_board *board)
{
    return &board->signals;
}

void node_board_set_obstacle(struct node_board *board, const struct record_obstacle *obstacle)
{
    uv_mutex_lock(&board->lock);
    board->obstacle = *obstacle;
    uv_mutex_unlock(&board->lock);
}

struct record_obstacle node_board_obstacle(struct node_board *board)
{
    uv_mutex_lock(&board->lock);
    struct record_obstacle obstacle = board->obstacle;
    uv_mutex_unlock(&board->lock);
    return obstacle;
}

void node_board_post_mishap(struct node_board *board, const struct mishap_event *event)
{
    uv_mutex_lock(&board->lock);
    if (board->mishap_count < MISHAPS_MAX) {
        board->mishaps[board->mishap_count++] = *event;
    }
    uv_mutex_unlock(&board->lock);
}

bool node_board_take_mishap(struct node_board *board, struct mishap_event *event)
{
    if (board->mishap_count == 0) {
        return false;
    }
    uv_mutex_lock(&board->lock);
    bool found = board->mishap_count > 0;
    if (found) {
        *event = board->mishaps[--board->mishap_count];
    }
    uv_mutex_unlock(&board->lock);
    return found;
}

void node_board_post(struct node_board *board, struct node_view *view)
{
    uv_mutex_lock(&board->lock);
    struct node_view *old = atomic_exchange(&board->newest, view);
    uv_mutex_unlock(&board->lock);
    node_view_release(old);
}

bool node_board_follow(struct node_board *board, struct node_view **held)
{
    struct node_view *old = *held;
    if (board->newest == old) {
        return false;
    }
    uv_mutex_lock(&board->lock);
    *held = board->newest;
    (*held)->references++;
    uv_mutex_unlock(&board->lock);
    node_view_release(old);
    return true;
}
