# The one place that includes raft.h.
file(GLOB_RECURSE GLUE_SOURCES CONFIGURE_DEPENDS *.c)
raftmq_library(raftmq_glue SOURCES ${GLUE_SOURCES} LINK raftmq_dial raftmq_loops raftmq_base PkgConfig::RAFT PkgConfig::UV)
