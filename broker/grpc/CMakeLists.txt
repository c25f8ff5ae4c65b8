pkg_check_modules(GRPC_LIBRARIES REQUIRED IMPORTED_TARGET libnghttp2 libprotobuf-c)
find_program(RAFTMQ_PROTOC_C protoc-c REQUIRED DOC "Debian: protobuf-c-compiler")

set(SCHEMA ${CMAKE_CURRENT_BINARY_DIR}/messaging.pb-c)
add_custom_command(
  OUTPUT ${SCHEMA}.c ${SCHEMA}.h
  COMMAND ${RAFTMQ_PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} messaging.proto
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  DEPENDS messaging.proto
  VERBATIM)
add_library(raftmq_grpc_schema STATIC ${SCHEMA}.c)
target_include_directories(raftmq_grpc_schema SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(raftmq_grpc_schema PUBLIC PkgConfig::GRPC_LIBRARIES)

# The gateway does no I/O; service.c gives it a thread and sockets.
file(GLOB_RECURSE GATEWAY_SOURCES CONFIGURE_DEPENDS *.c)
list(FILTER GATEWAY_SOURCES EXCLUDE REGEX "/service\\.c$")
raftmq_library(raftmq_gateway SOURCES ${GATEWAY_SOURCES}
               LINK raftmq_grpc_schema raftmq_core)
raftmq_library(raftmq_grpc SOURCES service.c LINK raftmq_gateway raftmq_host)

# Distributions have backported this limit, so the version does not tell.
include(CheckLibraryExists)
check_library_exists(nghttp2 nghttp2_option_set_stream_reset_rate_limit
                     "${GRPC_LIBRARIES_LIBRARY_DIRS}" RAFTMQ_HAS_RESET_RATE_LIMIT)
if(RAFTMQ_HAS_RESET_RATE_LIMIT)
  set_source_files_properties(transport/http2.c PROPERTIES
                              COMPILE_DEFINITIONS RAFTMQ_HAS_RESET_RATE_LIMIT)
endif()
