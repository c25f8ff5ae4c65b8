# Only deploy/package builds it. Sanitizers cannot be linked statically.
if(NOT RAFTMQ_SANITIZE)
  add_executable(launcher EXCLUDE_FROM_ALL launcher.c)
  target_compile_options(launcher PRIVATE ${RAFTMQ_WARNINGS})
  target_link_options(launcher PRIVATE -static -s)
endif()
