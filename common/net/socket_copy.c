#include "common/net/socket_copy.h"

#include <fcntl.h>

int socket_copy(uv_tcp_t *tcp)
{
    uv_os_fd_t fd = -1;
    return uv_fileno((uv_handle_t *)tcp, &fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
}
