file(GLOB_RECURSE CLIENT_SOURCES CONFIGURE_DEPENDS *.c)
raftmq_library(raftmq_client SOURCES ${CLIENT_SOURCES}
               LINK raftmq_net raftmq_remoting raftmq_base ZLIB::ZLIB)

# libraftmq.a for applications: the client and all of ours that it stands on as one object, in which
# nothing but the public functions can be seen. To be linked with libuv, jansson, libdeflate, zlib,
# lz4, zstd, libyaml, ssl, crypto and pthreads.
set(LIBRAFTMQ ${CMAKE_BINARY_DIR}/lib/libraftmq.a)
add_custom_command(
  OUTPUT ${LIBRAFTMQ}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/lib
  COMMAND ${CMAKE_COMMAND} -E rm -f ${LIBRAFTMQ}
  COMMAND ${CMAKE_LINKER} -r -o ${CMAKE_BINARY_DIR}/lib/raftmq.o --whole-archive
          $<TARGET_FILE:raftmq_client> $<TARGET_FILE:raftmq_net> $<TARGET_FILE:raftmq_remoting>
          $<TARGET_FILE:raftmq_dial> $<TARGET_FILE:raftmq_base> --no-whole-archive
  # Another version of gcc could not read the sections for link-time optimisation.
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden --remove-section=.gnu.lto_*
          --remove-section=.gnu.debuglto_* ${CMAKE_BINARY_DIR}/lib/raftmq.o
  COMMAND ${CMAKE_AR} rcs ${LIBRAFTMQ} ${CMAKE_BINARY_DIR}/lib/raftmq.o
  DEPENDS raftmq_client raftmq_dial raftmq_net raftmq_remoting raftmq_base
  VERBATIM)
add_custom_target(libraftmq ALL DEPENDS ${LIBRAFTMQ})

add_library(raftmq_shared SHARED $<TARGET_OBJECTS:raftmq_client>)
target_link_libraries(raftmq_shared PRIVATE raftmq_client)
# A name lookup may outlive its client, so dlclose() must not unmap the library.
target_link_options(raftmq_shared PRIVATE -Wl,-z,nodelete)
set_target_properties(raftmq_shared PROPERTIES OUTPUT_NAME raftmq VERSION ${PROJECT_VERSION}
                      SOVERSION 0 LINKER_LANGUAGE C LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
add_dependencies(libraftmq raftmq_shared)

set(LIBRAFTMQ_STATIC_LIBRARIES -luv -ljansson -ldeflate -lz -llz4 -lzstd -lyaml -lssl -lcrypto
                               -pthread)
set(LIBRAFTMQ ${LIBRAFTMQ} PARENT_SCOPE)
set(LIBRAFTMQ_STATIC_LIBRARIES ${LIBRAFTMQ_STATIC_LIBRARIES} PARENT_SCOPE)
list(JOIN LIBRAFTMQ_STATIC_LIBRARIES " " LIBRAFTMQ_STATIC_FLAGS)
configure_file(${CMAKE_SOURCE_DIR}/cmake/raftmq.pc.in raftmq.pc @ONLY)
configure_file(${CMAKE_SOURCE_DIR}/cmake/raftmq-config.cmake.in raftmq-config.cmake @ONLY)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(raftmq-config-version.cmake COMPATIBILITY SameMajorVersion)

install(TARGETS raftmq_shared LIBRARY DESTINATION lib)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/raftmq.pc DESTINATION lib/pkgconfig)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/raftmq-config.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/raftmq-config-version.cmake DESTINATION lib/cmake/raftmq)
install(FILES ${LIBRAFTMQ} DESTINATION lib)
install(FILES include/raftmq.h DESTINATION include)

# An application that includes nothing but raftmq.h links, and only raftmq_ names are there to link.
add_test(NAME client/exports
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_exports.sh ${CMAKE_NM} ${LIBRAFTMQ}
                 ${CMAKE_CURRENT_SOURCE_DIR}/include/raftmq.h)
# Applications need not be C23.
add_test(NAME client/c11 COMMAND ${CMAKE_C_COMPILER} -std=c11 -pedantic-errors -fsyntax-only
                                 ${CMAKE_CURRENT_SOURCE_DIR}/include/raftmq.h)
