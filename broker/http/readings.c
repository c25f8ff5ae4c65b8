#include "broker/http/readings.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { STALLED_MS = 3000 };

void readings_init(struct readings *readings, const struct settings *settings,
                   struct node_board *board)
{
    *readings = (struct readings){
        .settings = settings, .started_ms = clock_wall_ms(clock_system()), .board = board};
    pthread_mutex_init(&readings->lock, NULL);
    pthread_mutex_init(&readings->mirrors.lock, NULL);
}

void readings_close(struct readings *readings)
{
    pthread_mutex_destroy(&readings->lock);
    pthread_mutex_destroy(&readings->mirrors.lock);
}

struct node_view *readings_view(struct readings *readings)
{
    struct node_view *view = NULL;
    node_board_follow(readings->board, &view);
    return view;
}

void readings_sample(struct readings *readings, const struct node_view *view, size_t replica,
                     struct group_sample *out)
{
    struct group_feed *feed = view->feeds[replica];
    bool barred = view->plan.replicas[replica].problem[0] != '\0';
    *out = (struct group_sample){.unready = barred ? "misconfigured" : "starting"};
    if (feed == NULL || barred) {
        return;
    }
    pthread_mutex_lock(&readings->lock);
    struct group_sample *fresh = atomic_exchange(&feed->sample, NULL);
    if (fresh != NULL) {
        free(feed->read_sample);
        feed->read_sample = fresh;
    }
    if (feed->read_sample != NULL) {
        *out = *feed->read_sample;
    }
    pthread_mutex_unlock(&readings->lock);
    if (out->unready == NULL) {
        out->unready = readings->unready;
    }
    if (out->open && clock_monotonic_ms(clock_system()) > out->time_ms + STALLED_MS) {
        out->unready = "stalled";
        out->leads = false;
        out->has_leader = false;
    }
}

void readings_series(struct readings *readings, const struct node_view *view, size_t replica,
                     enum meter meter, struct buf *out)
{
    struct group_feed *feed = view->feeds[replica];
    if (feed == NULL) {
        return;
    }
    pthread_mutex_lock(&readings->lock);
    struct group_series *fresh = atomic_exchange(&feed->series, NULL);
    if (fresh != NULL) {
        group_series_free(feed->read_series);
        feed->read_series = fresh;
    }
    if (feed->read_series != NULL) {
        buf_put_slice(out, buf_slice(&feed->read_series->tables[meter]));
    }
    pthread_mutex_unlock(&readings->lock);
}
