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

/* The number that is a file's first or second word; 0 if there is none, as for "max". */
static int64_t read_number(const char *directory, const char *name, bool second)
{
    char path[3 * PATH_MAX];
    char line[PATH_MAX];
    int64_t number = 0;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    if (!read_line(path, "", line)) {
        return 0;
    }
    size_t size = strcspn(line, " ");
    struct slice word =
        second ? slice_text(line + size + (line[size] == ' ')) : slice_of(line, size);
    return decimal_parse(word, &number) ? number : 0;
}

/* Shortens `group` up to the root, which is also where a container of v1 finds its own files. */
static void lower_cores(uint64_t *cores, const char *mount, char *group, bool unified)
{
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        char directory[2 * PATH_MAX];
        *end = '\0';
        snprintf(directory, sizeof directory, "%s%s%s", mount, unified ? "" : "/cpu", group);
        int64_t quota = read_number(directory, unified ? "cpu.max" : "cpu.cfs_quota_us", false);
        int64_t period = read_number(directory, unified ? "cpu.max" : "cpu.cfs_period_us", unified);
        if (quota > 0 && period > 0) {
            uint64_t allowed = (uint64_t)((quota - 1) / period) + 1;
            *cores = allowed < *cores ? allowed : *cores;
        }
    }
}

uint64_t cgroup_core_limit(const char *membership, const char *mount)
{
    uint64_t cores = UINT64_MAX;
    FILE *file = fopen(membership, "re");
    if (file == NULL) {
        return cores;
    }
    // A line is NUMBER:CONTROLLER,...:GROUP. That of v2 has no controller.
    for (char line[PATH_MAX]; fgets(line, sizeof line, file) != NULL;) {
        char *group = line;
        line[strcspn(line, "\n")] = '\0';
        (void)strsep(&group, ":");
        char *controllers = strsep(&group, ":");
        while (group != NULL && controllers != NULL) {
            const char *controller = strsep(&controllers, ",");
            if (controller[0] == '\0' || strcmp(controller, "cpu") == 0) {
                lower_cores(&cores, mount, group, controller[0] == '\0');
            }
        }
    }
    fclose(file);
    return cores;
}
