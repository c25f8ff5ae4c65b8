/* Shuts down HTTP connections that take too long. libmicrohttpd has only an idle timeout, which a
 * client resets with every byte. Any thread. */
#ifndef COMMON_HTTP_DEADLINES_H
#define COMMON_HTTP_DEADLINES_H

#include <stddef.h>

struct deadlines;
struct deadline;

enum http_phase { HTTP_RECEIVING, HTTP_HANDLING, HTTP_SENDING, HTTP_SHUT_DOWN };

/* Starts the watchdog thread. Beyond `crowd` connections, each new one evicts the one closest to
 * its deadline, so that idle clients cannot lock out a health check. */
struct deadlines *deadlines_new(size_t crowd);
/* Call only after all connections have been removed. */
void deadlines_free(struct deadlines *deadlines);

/* Watch a socket, beginning with HTTP_RECEIVING. Remove it before closing it. */
struct deadline *deadline_add(struct deadlines *deadlines, int socket);
void deadline_enter(struct deadline *deadline, enum http_phase phase);
void deadline_remove(struct deadline *deadline);

#endif
