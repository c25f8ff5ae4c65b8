#include "broker/features/backup/tools/tools.h"

#include "broker/features/backup/backup.h"

bool tools_are_asked(const char *argument)
{
    return strcmp(argument, ARCHIVE_TOOL_OPTION) == 0;
}

int tools_main(int argc, char **argv)
{
    static const struct archive_tools tools = {
        tool_list, tool_verify, tool_delete, tool_rekey, tool_restore_cluster, tool_restore_topic};
    archive_tools_install(&tools);
    return (int)cli_main(argc, argv, stdout, stderr);
}
