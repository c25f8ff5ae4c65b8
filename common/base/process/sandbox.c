#include "common/base/process/sandbox.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static bool is_within(const char *path, const char *root)
{
    size_t size = strlen(root);
    return strncmp(path, root, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

static bool is_home(const char *path)
{
    return is_within(path, "/home") || is_within(path, "/root") || is_within(path, "/run/user");
}

bool sandbox_excludes(const char *directory)
{
    return directory[0] == '/' && !is_within(directory, "/var/lib/raftmq");
}

const char *sandbox_reveal(const char *directory)
{
    if (is_within(directory, "/tmp") || is_within(directory, "/var/tmp")) {
        return "PrivateTmp=false";
    }
    return is_home(directory) ? "ProtectHome=read-only" : NULL;
}

const char *sandbox_advice(const char *unit, const char *directory, int error,
                           char to[SANDBOX_ADVICE_SIZE])
{
    const char *reveal = sandbox_reveal(directory);
    to[0] = '\0';
    if (error == EROFS || (error == EACCES && is_home(directory))) {
        snprintf(
            to, SANDBOX_ADVICE_SIZE,
            "; under systemd, the unit's sandbox needs a drop-in: run `systemctl edit %s`, add "
            "%s%sReadWritePaths=%s below [Service], and restart",
            unit, reveal != NULL ? reveal : "", reveal != NULL ? " and " : "", directory);
    }
    return to;
}
