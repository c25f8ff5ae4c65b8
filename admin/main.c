/* The command line of raftmq. */
#include "admin/cli.h"
#include "admin/commands/backup/admin_backup.h"

int main(int argc, char **argv)
{
    archive_tools_hand_over(argv);
    return (int)cli_main(argc, argv, stdout, stderr);
}
