# Each add-on in features/ has a part in the machine, the core and the host.

# machine: the replicated state. Pure: no libuv, no network, no clock.
file(GLOB_RECURSE MACHINE_SOURCES CONFIGURE_DEPENDS machine/*.c features/*/state/*.c)
raftmq_library(raftmq_machine SOURCES ${MACHINE_SOURCES}
               LINK raftmq_remoting raftmq_store raftmq_base ${MSGPACK_LIBRARY})

# filter: SQL92 expressions over the properties of messages. Pure.
file(GLOB FILTER_SOURCES CONFIGURE_DEPENDS filter/*.c)
raftmq_library(raftmq_filter SOURCES ${FILTER_SOURCES} LINK raftmq_remoting raftmq_base)

# core: requests, channels, checks. Pure too: everything of the world is a port.
file(GLOB_RECURSE CORE_SOURCES CONFIGURE_DEPENDS core/*.c features/*/requests/*.c)
raftmq_library(raftmq_core SOURCES ${CORE_SOURCES}
               LINK raftmq_filter raftmq_machine raftmq_archive raftmq_remoting raftmq_base
                    PkgConfig::YAML)

# host: sockets, threads, disk; one loop per group.
if(TARGET raftmq_glue)
  file(GLOB_RECURSE HOST_SOURCES CONFIGURE_DEPENDS host/*.c features/*/io/*.c)
  raftmq_library(raftmq_host SOURCES ${HOST_SOURCES}
                 LINK raftmq_core raftmq_glue raftmq_net raftmq_store)
  add_subdirectory(grpc)
  add_subdirectory(features/mirror/engine)
  add_subdirectory(http)
  add_subdirectory(features/backup/tools)
  raftmq_program(raftmq-broker SOURCES main.c
                 LINK raftmq_console raftmq_tools raftmq_grpc raftmq_mirror raftmq_host)
  raftmq_program(raftmq-keepalived-check SOURCES keepalived_check.c)
  add_dependencies(raftmq-broker raftmq-keepalived-check)
  if(RAFTMQ_LTO)
    target_link_options(raftmq-broker PRIVATE -flto -flto=auto) # Only the first undoes -fno-lto.
  endif()
endif()
