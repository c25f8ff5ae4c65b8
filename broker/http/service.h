/* A node's HTTP port: health checks, metrics, the console and its API. Main thread.
 * The service is NULL if httpPort is 0, and every function accepts that. */
#ifndef BROKER_HTTP_SERVICE_H
#define BROKER_HTTP_SERVICE_H

#include "broker/core/config/settings.h"

struct http_service;
struct node_board;

bool http_service_enabled(const struct settings *settings);

/* Errors: STATUS_INVALID_ARGUMENT  logged. */
WARN_UNUSED enum status http_service_check(const struct settings *settings, const struct log *log);

/* How many file descriptors to set aside for the service. */
uint64_t http_service_descriptors(const struct settings *settings);

/* Borrows settings, board and log for life. Errors (*out is NULL): as http_server_start(). */
WARN_UNUSED enum status http_service_start(const struct settings *settings,
                                           struct node_board *board, const struct log *log,
                                           struct http_service **out);

/* For grpc_service_start(). */
struct gateway_stats *http_service_gateway_stats(struct http_service *service);
/* For mirror_thread_start(). */
struct mirror_stats *http_service_mirror_stats(struct http_service *service);

/* Read the certificate again. */
void http_service_reload(struct http_service *service);

/* After node_stop(). Waits for running requests. */
void http_service_stop(struct http_service *service);

#endif
