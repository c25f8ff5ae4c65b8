#include "broker/host/machinery.h"

#include "common/base/buf.h"

#include <stdlib.h>

struct machinery {
    struct loop_pool *pool;
};

struct machinery *machinery_start(void)
{
    struct machinery *machinery = mem_zalloc(sizeof *machinery);
    machinery->pool = loop_pool_new(uv_available_parallelism());
    return machinery;
}

void machinery_stop(struct machinery *machinery)
{
    loop_pool_free(machinery->pool);
    free(machinery);
}

struct loop_pool *machinery_pool(const struct machinery *machinery)
{
    return machinery->pool;
}
