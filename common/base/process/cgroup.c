#include "common/base/process/cgroup.h"

#include "common/base/decimal.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

/* Reads the file's first line that begins with the prefix, without its newline. */
static bool read_line(const char *path, const char *prefix, char line[PATH_MAX])
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    bool found = false;
    while (!found && fgets(line, PATH_MAX, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        found = strncmp(line, prefix, strlen(prefix)) == 0;
    }
    fclose(file);
    return found;
}

static void lower_limit(uint64_t *limit, const char *mount, const char *group, const char *name)
{
    char path[2 * PATH_MAX];
    char line[PATH_MAX];
    int64_t bytes = 0;
    snprintf(path, sizeof path, "%s%s/%s", mount, group, name);
    if (read_line(path, "", line) && decimal_parse(slice_text(line), &bytes) && bytes > 0 &&
        (uint64_t)bytes < *limit) {
        *limit = (uint64_t)bytes;
    }
}

uint64_t cgroup_memory_limit(const char *membership, const char *mount)
{
    static const char unified[] = "0::";
    char line[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    if (!read_line(membership, unified, line)) {
        return limit;
    }
    char *group = line + strlen(unified);
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        lower_limit(&limit, mount, group, "memory.max");
        lower_limit(&limit, mount, group, "memory.high");
    }
    return limit;
}
