# The engine does no I/O; service.c gives it a thread and sockets.
file(GLOB_RECURSE ENGINE_SOURCES CONFIGURE_DEPENDS *.c)
list(FILTER ENGINE_SOURCES EXCLUDE REGEX "/service\\.c$")
raftmq_library(raftmq_mirror_engine SOURCES ${ENGINE_SOURCES} LINK raftmq_gateway raftmq_core)
raftmq_library(raftmq_mirror SOURCES service.c LINK raftmq_mirror_engine raftmq_host)
