#include "common/base/program_path.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/auxv.h>

bool program_path(char path[PATH_MAX])
{
    // Without an interpreter, the kernel has started the dynamic loader itself, and /proc/self/exe
    // is that loader. deploy/portable/launcher.c then passes its own path as argv[0].
    bool is_launched = getauxval(AT_BASE) == 0 && program_invocation_name[0] == '/';
    return realpath(is_launched ? program_invocation_name : "/proc/self/exe", path) != NULL;
}
