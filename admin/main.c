/* The command line of raftmq. */
#include "admin/cli.h"
#include "admin/commands/backup/admin_backup.h"
#include "common/base/process/descriptors.h"

int main(int argc, char **argv)
{
    descriptors_fill_standard();
    archive_tools_hand_over(argv);
    return (int)cli_main(argc, argv, stdout, stderr);
}
