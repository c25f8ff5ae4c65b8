/* The table of the findings of of_storage.h. finding.h explains the columns. */
#ifndef ADMIN_FINDINGS_TABLES_STORAGE_TABLE_H
#define ADMIN_FINDINGS_TABLES_STORAGE_TABLE_H

#define STORAGE_FINDINGS(X)                                                                        \
    X(DATA_DIRECTORY_MISSING, "data-directory-missing", PROBLEM, "fsync",                          \
      "the data directory of {groups} on node {node} ({host}) has been deleted, moved or "         \
      "unmounted while the node runs",                                                             \
      "If it was moved or unmounted, put it back. Otherwise restart the node, which then gets"     \
      " its data from the other replicas. If there are none, restore a backup.")                   \
    X(DISK_READ_ONLY, "disk-read-only", PROBLEM, "fsync",                                          \
      "the data directory of node {node} ({host}) is on a read-only file system",                  \
      "Look in `journalctl -k` for the reason, and repair the file system if it has errors. "      \
      "Then mount it read-write, and restart the node.")                                           \
    X(INODES_EXHAUSTED, "inodes-exhausted", PROBLEM, "fsync",                                      \
      "the disk of node {node} ({host}) has free space, but has run out of inodes for new "        \
      "files",                                                                                     \
      "Delete other programs' files from the file system of storePathRootDir; `du --inodes "       \
      "-x` finds them. Start the node if it has stopped.")

#define STORAGE_FOLDS(X)                                                                           \
    X(RECORD_VOTER_LOST, DATA_DIRECTORY_MISSING, "node")                                           \
    X(RECORD_VOTER_LOST, DISK_READ_ONLY, "node")                                                   \
    X(RECORD_VOTER_LOST, INODES_EXHAUSTED, "node")                                                 \
    X(NODE_ABSENT, DATA_DIRECTORY_MISSING, "node")                                                 \
    X(NODE_ABSENT, DISK_READ_ONLY, "node")                                                         \
    X(NODE_ABSENT, INODES_EXHAUSTED, "node")                                                       \
    X(DISK_FULL, INODES_EXHAUSTED, "node")                                                         \
    X(REPLICA_BEHIND, DATA_DIRECTORY_MISSING, "node")                                              \
    X(NODE_OBSTRUCTED, DATA_DIRECTORY_MISSING, "node")                                             \
    X(REPLICA_BEHIND, DISK_READ_ONLY, "node")                                                      \
    X(NODE_OBSTRUCTED, DISK_READ_ONLY, "node")                                                     \
    X(REPLICA_BEHIND, INODES_EXHAUSTED, "node")                                                    \
    X(NODE_OBSTRUCTED, INODES_EXHAUSTED, "node")

#endif
