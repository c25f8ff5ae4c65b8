# The commands of raftmq that read the archive; they run inside raftmq-broker.
file(GLOB TOOL_SOURCES CONFIGURE_DEPENDS *.c)
raftmq_library(raftmq_tools SOURCES ${TOOL_SOURCES} LINK raftmq_admin raftmq_host)
