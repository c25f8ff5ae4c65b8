#include "admin/commands/dev/dev_logs.h"

#include "admin/format/output.h"
#include "common/base/utf8.h"

/* Unlike output_line(), it wraps nothing. */
static void put_log_line(FILE *out, char *line)
{
    utf8_mask_controls(line, strlen(line));
    (void)fprintf(out, "%s\n", line);
    (void)fflush(out);
}

static bool is_warning(const char *line)
{
    return strstr(line, "Z WARN ") != NULL || strstr(line, "Z ERROR ") != NULL ||
           strstr(line, "\"level\":\"WARN\"") != NULL ||
           strstr(line, "\"level\":\"ERROR\"") != NULL;
}

void dev_log_show(const struct cli *cli, const char *path, long *offset, bool all_warnings)
{
    char line[8192];
    FILE *log = fopen(path, "re");
    if (log == NULL) {
        return;
    }
    if (cli == NULL && fseek(log, 0, SEEK_END) == 0) {
        *offset = ftell(log);
    }
    // Stop before a line without a newline, because the server is still writing it.
    while (cli != NULL && fseek(log, *offset, SEEK_SET) == 0 &&
           fgets(line, sizeof line, log) != NULL && !feof(log)) {
        *offset = ftell(log);
        line[strcspn(line, "\n")] = '\0';
        if (strstr(line, " fault: ") != NULL || strstr(line, "\"fault: ") != NULL) {
            put_log_line(cli->out, line);
        } else if (is_warning(line) && (all_warnings || strstr(line, " at=") != NULL)) {
            put_log_line(cli->err, line);
        }
    }
    (void)fclose(log);
}
