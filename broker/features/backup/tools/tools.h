/* The commands of raftmq that read the archive (admin/commands/backup/admin_backup.h). */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_TOOLS_H
#define BROKER_FEATURES_BACKUP_TOOLS_TOOLS_H

#include "admin/commands/backup/admin_backup.h"

archive_tool tool_list;
archive_tool tool_verify;
archive_tool tool_delete;
archive_tool tool_rekey;
archive_tool tool_restore_cluster;
archive_tool tool_restore_topic;

#endif
