# Run by tests/integration/test_client.py and test_pop.py.
add_executable(client_member ${CMAKE_CURRENT_LIST_DIR}/member.c)
target_compile_options(client_member PRIVATE ${RAFTMQ_WARNINGS})
target_link_libraries(client_member PRIVATE raftmq_client)
set_target_properties(client_member PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# test_packages.py links it against the installed library. Here it shows that libraftmq.a needs no
# more than the libraries that it names.
add_executable(packaged_client ${CMAKE_SOURCE_DIR}/tests/integration/packaged_client.c)
target_include_directories(packaged_client PRIVATE ${CMAKE_SOURCE_DIR}/client/include)
target_link_libraries(packaged_client PRIVATE ${LIBRAFTMQ} ${LIBRAFTMQ_STATIC_LIBRARIES})
add_dependencies(packaged_client libraftmq)
set_target_properties(packaged_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# Run by tests/integration/backup/test_object_stores.py.
add_executable(archive_tool ${CMAKE_CURRENT_LIST_DIR}/archive_tool.c)
target_compile_options(archive_tool PRIVATE ${RAFTMQ_WARNINGS})
target_link_libraries(archive_tool PRIVATE raftmq_core)
set_target_properties(archive_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
