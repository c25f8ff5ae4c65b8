#include "common/base/process/program_path.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/auxv.h>

bool program_path(char path[PATH_MAX])
{
    // AT_BASE is 0 if the kernel has started the dynamic loader itself, as
    // deploy/portable/launcher.c arranges. /proc/self/exe is then the loader, so use argv[0], where
    // the launcher passes its own path.
    bool is_launched = getauxval(AT_BASE) == 0 && program_invocation_name[0] == '/';
    return realpath(is_launched ? program_invocation_name : "/proc/self/exe", path) != NULL;
}
