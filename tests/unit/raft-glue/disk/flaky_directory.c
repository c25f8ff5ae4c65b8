#include "tests/unit/raft-glue/disk/flaky_directory.h"

static const struct directory *inner(const struct flaky_directory *flaky)
{
    return &flaky->inner;
}

static bool fails(struct flaky_directory *flaky)
{
    return flaky->countdown > 0 && --flaky->countdown == 0;
}

static bool sync_fails(struct flaky_directory *flaky)
{
    flaky->sync_failed |= flaky->countdown == 1;
    return fails(flaky);
}

static enum status flaky_open(void *context, const char *name, struct file **out)
{
    return fails(context) ? STATUS_IO : directory_open(inner(context), name, out);
}

static enum status flaky_open_direct(void *context, const char *name, struct file **out)
{
    return fails(context) ? STATUS_IO : directory_open_direct(inner(context), name, out);
}

static enum status flaky_create(void *context, const char *name, uint64_t size, struct file **out)
{
    return fails(context) ? STATUS_IO : directory_create(inner(context), name, size, out);
}

static void flaky_close(void *context, struct file *file)
{
    directory_close_file(inner(context), file);
}

static enum status flaky_write(void *context, struct file *file, uint64_t offset,
                               const struct iovec *parts, size_t count)
{
    return fails(context) ? STATUS_IO : directory_write(inner(context), file, offset, parts, count);
}

static enum status flaky_sync(void *context, struct file *file)
{
    return sync_fails(context) ? STATUS_IO : directory_sync(inner(context), file);
}

static enum status flaky_read(void *context, struct file *file, uint64_t offset, uint8_t *to,
                              size_t size)
{
    return fails(context) ? STATUS_IO : directory_read(inner(context), file, offset, to, size);
}

static void flaky_forget(void *context, struct file *file, uint64_t offset, uint64_t size)
{
    directory_forget(inner(context), file, offset, size);
}

static enum status flaky_size(void *context, struct file *file, uint64_t *size)
{
    return fails(context) ? STATUS_IO : directory_file_size(inner(context), file, size);
}

static enum status flaky_rename(void *context, const char *from, const char *to)
{
    return fails(context) ? STATUS_IO : directory_rename(inner(context), from, to);
}

static enum status flaky_remove(void *context, const char *name)
{
    return fails(context) ? STATUS_IO : directory_remove(inner(context), name);
}

static enum status flaky_sync_names(void *context)
{
    return sync_fails(context) ? STATUS_IO : directory_sync_names(inner(context));
}

static enum status flaky_list(void *context, void (*each)(void *, const char *), void *argument)
{
    return fails(context) ? STATUS_IO : directory_list(inner(context), each, argument);
}

struct directory flaky_directory_port(struct flaky_directory *flaky)
{
    static const struct directory_ops ops = {
        .open = flaky_open,
        .open_direct = flaky_open_direct,
        .create = flaky_create,
        .close = flaky_close,
        .write = flaky_write,
        .sync = flaky_sync,
        .read = flaky_read,
        .read_now = flaky_read,
        .forget = flaky_forget,
        .size = flaky_size,
        .rename = flaky_rename,
        .remove = flaky_remove,
        .sync_names = flaky_sync_names,
        .list = flaky_list,
    };
    return (struct directory){.ops = &ops, .context = flaky};
}
