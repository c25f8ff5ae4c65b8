/* RocksDB's C API can neither change a rate limit nor wrap the file system. But RocksDB hands each
 * part of a new file to the disk with sync_file_range(), and the linker prefers the definition here
 * to the C library's. That call has no context, so the list of stores belongs to the process, as
 * RocksDB's threads do. */
#include "common/store/kv_rocksdb_pace.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list stores = {&stores, &stores};

void pace_begin(struct paced_store *store, const char *path, struct io_pacer *pacer)
{
    struct stat directory;
    pace_end(store);
    if (stat(path, &directory) != 0) {
        return; // The store's next write reports what is wrong with its directory.
    }
    store->device = directory.st_dev;
    store->pacer = pacer;
    pthread_mutex_lock(&lock);
    list_append(&stores, &store->link);
    pthread_mutex_unlock(&lock);
}

void pace_end(struct paced_store *store)
{
    pthread_mutex_lock(&lock);
    list_remove(&store->link);
    pthread_mutex_unlock(&lock);
}

static struct io_pacer *pacer_of(dev_t device)
{
    struct io_pacer *pacer = NULL;
    pthread_mutex_lock(&lock);
    LIST_FOREACH(at, &stores)
    {
        const struct paced_store *store = CONTAINER_OF(at, struct paced_store, link);
        pacer = store->device == device ? store->pacer : pacer;
    }
    pthread_mutex_unlock(&lock);
    return pacer;
}

/* Writes one piece and waits for it, so that the pacer learns how long the disk needed. */
static int write_piece(int fd, off_t offset, struct io_pacer *pacer)
{
    uint64_t began = io_pacer_begin(pacer);
    int result = (int)syscall(SYS_sync_file_range, fd, offset, (off_t)PACE_PIECE_SIZE,
                              SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    int error = errno;
    io_pacer_end(pacer, began);
    errno = error;
    return result;
}

__attribute__((visibility("default"))) int sync_file_range(int fd, off_t offset, off_t count,
                                                           unsigned flags)
{
    struct stat file;
    struct io_pacer *pacer = count > 0 && fstat(fd, &file) == 0 ? pacer_of(file.st_dev) : NULL;
    if (!io_pacer_is_yielding(pacer)) {
        return (int)syscall(SYS_sync_file_range, fd, offset, count, flags);
    }
    // RocksDB's range leaves out the last MiB, which its final fsync would then write at once.
    off_t at = offset - offset % PACE_PIECE_SIZE;
    for (; at + PACE_PIECE_SIZE <= file.st_size; at += PACE_PIECE_SIZE) {
        if (write_piece(fd, at, pacer) != 0) {
            return -1;
        }
    }
    return 0;
}
