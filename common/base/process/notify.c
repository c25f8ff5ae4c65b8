#include "common/base/process/notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void notify_supervisor(const struct log *log, const char *state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = getenv("NOTIFY_SOCKET");
    if (path == NULL || (path[0] != '/' && path[0] != '@') ||
        strlen(path) >= sizeof address.sun_path) {
        return;
    }
    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    if (path[0] == '@') {
        address.sun_path[0] = '\0'; // A leading @ means the abstract socket namespace.
    }
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || sendto(fd, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT,
                         (const struct sockaddr *)&address, size) < 0) {
        log_warn(log, "cannot notify the service manager", "socket=%s cause=\"%s\"", path,
                 strerror(errno));
    }
    if (fd >= 0) {
        close(fd);
    }
}
