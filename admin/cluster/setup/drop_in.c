#include "admin/cluster/setup/drop_in.h"

#include "admin/format/shell_word.h"
#include "common/base/process/sandbox.h"

#include <string.h>

/* A unit file cannot name a path that has a line break. */
static bool needs_line(const char *path)
{
    return sandbox_excludes(path) && strpbrk(path, "\r\n") == NULL;
}

static const char *archive_path(const struct drop_in *drop_in)
{
    static const char scheme[] = "file://";
    return drop_in->archive +
           (slice_starts_with(slice_text(drop_in->archive), scheme) ? strlen(scheme) : 0);
}

bool drop_in_is_needed(const struct drop_in *drop_in)
{
    return needs_line(drop_in->data) || needs_line(archive_path(drop_in));
}

static void put_line(const char *key, const char *prefix, const char *path, struct buf *out)
{
    const char *quote = strpbrk(path, " \t\"'\\") != NULL ? "\"" : "";
    buf_printf(out, "%s=%s%s", key, quote, prefix);
    for (const char *at = path; *at != '\0'; at++) {
        buf_printf(out, "%s%c", *at == '%' ? "%" : *at == '"' || *at == '\\' ? "\\" : "", *at);
    }
    buf_printf(out, "%s\n", quote);
}

static void put_writable(const char *prefix, const char *path, struct buf *out)
{
    if (!needs_line(path)) {
        return;
    }
    const char *reveal = sandbox_reveal(path);
    put_line("ReadWritePaths", prefix, path, out);
    if (reveal != NULL) {
        buf_printf(out, "%s\n", reveal);
    }
}

void drop_in_put(const struct drop_in *drop_in, struct buf *out)
{
    buf_put_text(out,
                 "# A systemd drop-in. Without it, raftmq may write only below /var/lib/raftmq.\n");
    if (needs_line(drop_in->data)) {
        buf_put_text(out, "[Unit]\n");
        put_line("RequiresMountsFor", "", drop_in->data, out);
    }
    buf_put_text(out, "[Service]\n");
    put_writable("", drop_in->data, out);
    put_writable("-", archive_path(drop_in), out); // A node must start while its archive is away.
}

void drop_in_put_commands(const struct drop_in *drop_in, struct buf *out)
{
    static const char *const servers[] = {"broker", "nameserver"};
    if (!drop_in_is_needed(drop_in)) {
        return;
    }
    for (size_t i = 0; i < (drop_in->nameserver ? 2U : 1U); i++) {
        if (needs_line(drop_in->data)) {
            buf_put_text(out, "  sudo install -d -m 750 -o raftmq -g raftmq ");
            put_shell_word(drop_in->data, out);
            buf_printf(out, "%s%s\n", drop_in->nameserver ? "/" : "",
                       drop_in->nameserver ? servers[i] : "");
        }
        buf_printf(
            out,
            "  sudo install -D -m 644 -t /etc/systemd/system/raftmq-%s.service.d " DROP_IN_FILE
            "\n",
            servers[i]);
    }
    buf_put_text(out, "  sudo systemctl daemon-reload\n");
}
