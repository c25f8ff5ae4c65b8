/* The table of findings about what happens over time. finding.h explains the columns. */
#ifndef ADMIN_FINDINGS_TABLES_TREND_TABLE_H
#define ADMIN_FINDINGS_TABLES_TREND_TABLE_H

#include "admin/findings/tables/remedy_parts.h"

// clang-format off
#define TREND_FINDINGS(X)                                                                          \
    X(NODE_CRASHING, "node-crashing", PROBLEM, "restarts",                                         \
      "node {node} ({host}) has crashed or been killed {crashes} times within 10 minutes, and "    \
      "has been up for {upMs}",                                                                    \
      "Find the cause in the end of each run's log, and in `journalctl -k` if memory ran out. "    \
      "This finding ends within 10 minutes of the last crash.")                                    \
    X(NODE_RESTARTING, "node-restarting", WARNING, "restarts",                                     \
      "node {node} ({host}) has restarted {count} times within {spanMs}[, {crashes} of them "      \
      "after a crash or kill][, each time after a stop or a failed start{orderly}]",               \
      "Unless you did that, read its log and `journalctl -k`, and check its liveness probe. "      \
      "This finding ends within {spanMs} of the last restart.")                                    \
    X(STARTED_EMPTY, "started-empty", WARNING, "restarts",                                         \
      "node {node} ({host}) started without its data of {groups} {agoMs} ago, and so depended on"  \
      " the other nodes",                                                                          \
      "Unless you replaced its disk, check that storePathRootDir is on a persistent volume that "  \
      "is mounted. This finding ends after a day, or with a restart that finds the data.")         \
    X(DISK_GROWING, "disk-growing", WARNING, "growth",                                             \
      "the disk of node {nodes} is {percent}% used, and at the present rate it reaches "           \
      "{limitPercent}% in about {leftMs}; messages are then deleted early or rejected. It "        \
      "fills with {topics}",                                                                       \
      "Add disk space, or keep the messages of these topics for a shorter time, as with `raftmq "  \
      "topic create {topic} --retention TIME`. If logSizeMax is set, lower that too, with "        \
      "`raftmq config set logSizeMax=SIZE`."                                                       \
      IN_FORCE)                                                                                    \
    X(FEATURE_LEVEL_HELD, "feature-level-held", NOTE, "upgrade",                                   \
      "every node supports feature level {supported}, but node {nodes} has "                       \
      "featureLevelMax={level}",                                                                   \
      "Once you no longer need a way back to the older release, remove featureLevelMax, and "      \
      "restart those nodes in turn.")                                                              \
    X(NAMESERVER_OUTDATED, "nameserver-outdated", NOTE, "upgrade",                                 \
      "the nodes run release {version}, but the nameserver at {addresses} is older or not "        \
      "raftmq's",                                                                                  \
      "Install the nodes' release of raftmq-nameserver there, and restart it.")
// clang-format on

#endif
