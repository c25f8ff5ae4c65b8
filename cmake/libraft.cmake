# Finds C-Raft as PkgConfig::RAFT. Older releases are unsafe: see
# docs/internals/decisions/0002-driving-c-raft.md.

if(NOT CMAKE_CROSSCOMPILING) # deploy/fetch-libraft fills this directory.
  string(JOIN ":" path $ENV{PKG_CONFIG_PATH} ${CMAKE_SOURCE_DIR}/build/libraft/pkgconfig)
  set(ENV{PKG_CONFIG_PATH} "${path}")
endif()
pkg_check_modules(RAFT IMPORTED_TARGET raft>=0.22.1)
if(NOT RAFT_FOUND)
  execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --modversion raft ERROR_QUIET
                  OUTPUT_VARIABLE found OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(found)
    set(problem "This host has ${found}, which is unsafe (docs/internals/decisions/0002-driving-c-raft.md).")
  else()
    set(problem "This host has none.")
  endif()
  message(FATAL_ERROR
          "raftmq needs libraft 0.22.1. ${problem}\n"
          "On Debian or Ubuntu, run deploy/install-packages build. Elsewhere, install raftmq's "
          "tarball or .rpm, or build v0.22.1 of github.com/cowsql/raft and add its lib/pkgconfig "
          "to PKG_CONFIG_PATH. See docs/reference/platforms.md.")
endif()

# The simulator wraps malloc, which would reach into a static libraft.
pkg_get_variable(RAFT_SHARED_LIBRARY raft shared_library)
if(NOT RAFT_SHARED_LIBRARY)
  set(RAFT_SHARED_LIBRARY ${RAFT_LINK_LIBRARIES})
endif()
