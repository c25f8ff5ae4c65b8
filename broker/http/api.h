/* The JSON API (docs/console.md). It has no authority of its own: it sends ordinary requests to the
 * cluster, signed as the user who logged in. Any thread. */
#ifndef BROKER_HTTP_API_H
#define BROKER_HTTP_API_H

#include "broker/core/config/settings.h"
#include "broker/http/api_turns.h"
#include "broker/http/sessions.h"
#include "common/base/login_throttle.h"
#include "common/http/server.h"

#include <pthread.h>

#define API_PREFIX "/api/v1/"

struct api {
    const struct settings *settings;
    const struct log *log;
    char cookie[32]; /* Its name. Browsers share cookies between the ports of a host. */
    struct api_turns turns;
    struct sessions sessions;
    pthread_mutex_t logins_lock;
    struct login_throttle logins; /* By address and user. */
};

/* Borrows settings and log for life. */
void api_init(struct api *api, const struct settings *settings, const struct log *log);
void api_close(struct api *api);

/* The path begins with API_PREFIX. Blocks while the cluster responds. */
void api_serve(struct api *api, const struct http_request *request, struct http_response *response);

#endif
