#include "raft-glue/log_stage.h"

#include "common/base/huge_page.h"

#include <stdlib.h>

enum { FIRST_CAPACITY = LIMITS_PICK(256, 16) * 1024 };

void log_stage_close(struct log_stage *stage)
{
    if (stage->capacity == HUGE_PAGE_SIZE) {
        huge_page_free(stage->bytes);
    } else {
        free(stage->bytes);
    }
    *stage = (struct log_stage){0};
}

static void take_memory(struct log_stage *stage)
{
    void *memory = NULL;
    if (stage->bytes == NULL) {
        if (posix_memalign(&memory, DIRECTORY_BLOCK_SIZE, FIRST_CAPACITY) != 0) {
            FATAL("out of memory: %d bytes for writing the log", FIRST_CAPACITY);
        }
        stage->bytes = memory;
        stage->capacity = FIRST_CAPACITY;
    }
}

/* A disk is told each piece of physical memory of a direct write by itself, and a virtual one is
 * much slower with hundreds of them than with one. */
static void move_to_huge_page(struct log_stage *stage)
{
    uint8_t *page = huge_page_new();
    memcpy(page, stage->bytes, stage->size);
    free(stage->bytes);
    stage->bytes = page;
    stage->capacity = HUGE_PAGE_SIZE;
}

/* Bytes that can be added. The last block is for the zeros behind them. */
static size_t room_left(const struct log_stage *stage)
{
    return stage->capacity - DIRECTORY_BLOCK_SIZE - stage->size;
}

enum status log_stage_begin(struct log_stage *stage, const struct directory *directory,
                            const char *name, uint64_t file_size, uint64_t offset)
{
    take_memory(stage);
    stage->end_max = file_size;
    stage->start = offset - offset % DIRECTORY_BLOCK_SIZE;
    stage->size = (size_t)(offset - stage->start);
    if (stage->size == 0) {
        return STATUS_OK;
    }
    struct file *file = NULL;
    enum status status = directory_open(directory, name, &file);
    if (status == STATUS_OK) {
        status = directory_read(directory, file, stage->start, stage->bytes, stage->size);
        directory_close_file(directory, file);
    }
    return status;
}

enum status log_stage_flush(struct log_stage *stage, const struct directory *directory,
                            struct file *file)
{
    if (stage->size == 0) {
        return STATUS_OK;
    }
    size_t kept = stage->size % DIRECTORY_BLOCK_SIZE;
    size_t fill = DIRECTORY_BLOCK_SIZE - kept;
    uint64_t room = stage->end_max - log_stage_offset(stage);
    fill = fill < room ? fill : (size_t)room;
    memset(stage->bytes + stage->size, 0, fill);
    struct iovec part = {.iov_base = stage->bytes, .iov_len = stage->size + fill};
    enum status status = directory_write(directory, file, stage->start, &part, 1);
    memmove(stage->bytes, stage->bytes + stage->size - kept, kept);
    stage->start += stage->size - kept;
    stage->size = kept;
    return status;
}

enum status log_stage_put(struct log_stage *stage, const struct directory *directory,
                          struct file *file, const void *bytes, size_t size)
{
    const uint8_t *from = bytes;
    if (size > room_left(stage) && stage->capacity < HUGE_PAGE_SIZE) {
        move_to_huge_page(stage);
    }
    while (size > 0) {
        size_t room = room_left(stage);
        size_t part = size < room ? size : room;
        memcpy(stage->bytes + stage->size, from, part);
        stage->size += part;
        from += part;
        size -= part;
        if (size > 0) {
            enum status status = log_stage_flush(stage, directory, file);
            if (status != STATUS_OK) {
                return status;
            }
        }
    }
    return STATUS_OK;
}
