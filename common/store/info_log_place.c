#include "common/store/info_log_place.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MEMORY "/dev/shm"

enum { FREE_MIN = 1024 * 1024, SUFFIX_SIZE = 8 };

/* Predicts the info log's file name, which RocksDB derives from the store's path or, if that is
 * relative, from the working directory. */
static bool name_log(const char *store_path, char name[NAME_MAX])
{
    char working[NAME_MAX] = "";
    const char *path = store_path[0] == '/' ? store_path : getcwd(working, sizeof working);
    if (path == NULL || strlen(working) + strlen(store_path) + SUFFIX_SIZE >= NAME_MAX) {
        errno = ENAMETOOLONG;
        return false;
    }
    snprintf(name, NAME_MAX, "%s_LOG", path + 1);
    for (char *at = name; *at != '\0'; at++) {
        if (!(isascii(*at) && isalnum(*at)) && *at != '-' && *at != '.') {
            *at = '_';
        }
    }
    return true;
}

static bool place_in_memory(struct info_log_place *place)
{
    struct statvfs memory;
    // max_file_size 0 keeps the log from rolling, which would need a new file after the directory
    // has been deleted.
    *place = (struct info_log_place){MEMORY "/raftmq-XXXXXX", 0, -1};
    return statvfs(MEMORY, &memory) == 0 && memory.f_bavail * memory.f_frsize >= FREE_MIN &&
           mkdtemp(place->path) != NULL;
}

/* The fallback without /dev/shm: makes the info log a symbolic link to an in-memory file. RocksDB
 * would first rename that link as an old log, so the path is padded with slashes until the rename
 * fails. RocksDB ignores that failure if the log can roll. */
static bool place_by_link(struct info_log_place *place, const char *store_path, const char *name)
{
    char link[PATH_MAX];
    char target[32];
    *place = (struct info_log_place){.max_file_size = INT32_MAX, .memory = -1};
    size_t size = (size_t)snprintf(place->path, sizeof place->path, "%s/info", store_path);
    snprintf(link, sizeof link, "%s/%s", place->path, name);
    info_log_place_close(place); // A crash may have left the directory behind.
    place->memory = memfd_create("raftmq-info-log", MFD_CLOEXEC);
    snprintf(target, sizeof target, "/proc/self/fd/%d", place->memory);
    if (access(target, W_OK) != 0 || mkdir(place->path, 0755) != 0 || symlink(target, link) != 0) {
        int error = errno;
        info_log_place_close(place);
        errno = error;
        return false;
    }
    memset(place->path + size, '/', PATH_MAX - 1 - strlen(link));
    return true;
}

bool info_log_place_open(struct info_log_place *place, const char *store_path)
{
    char name[NAME_MAX];
    return name_log(store_path, name) &&
           (place_in_memory(place) || place_by_link(place, store_path, name));
}

void info_log_place_close(const struct info_log_place *place)
{
    DIR *directory = opendir(place->path);
    if (directory != NULL) {
        for (const struct dirent *file; (file = readdir(directory)) != NULL;) {
            (void)unlinkat(dirfd(directory), file->d_name, 0);
        }
        closedir(directory);
    }
    (void)rmdir(place->path);
    if (place->memory >= 0) {
        (void)close(place->memory);
    }
}
