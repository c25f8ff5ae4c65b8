#include "common/store/info_log_place.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define MEMORY "/dev/shm"

enum { FREE_MIN = 1024 * 1024, SUFFIX_SIZE = 8 };

/* RocksDB names the log after the store's path, or after the working directory. */
static bool name_fits(const char *store_path)
{
    char working[NAME_MAX] = "";
    return (store_path[0] == '/' || getcwd(working, sizeof working) != NULL) &&
           strlen(working) + strlen(store_path) + SUFFIX_SIZE < NAME_MAX;
}

bool info_log_place_open(struct info_log_place *place, const char *store_path)
{
    struct statvfs memory;
    *place = (struct info_log_place){MEMORY "/raftmq-XXXXXX"};
    return name_fits(store_path) && statvfs(MEMORY, &memory) == 0 &&
           memory.f_bavail * memory.f_frsize >= FREE_MIN && mkdtemp(place->path) != NULL;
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
}
