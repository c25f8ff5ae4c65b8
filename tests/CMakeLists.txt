add_custom_target(unit_tests) # Every program of raftmq_unit_test().

# One line per module under test; a folder's tests are listed in its own file.
include(unit/base/tests.cmake)
include(unit/remoting/tests.cmake OPTIONAL)
include(unit/net/tests.cmake OPTIONAL)
include(unit/loops/tests.cmake)
include(unit/archive/tests.cmake)
include(unit/store/tests.cmake OPTIONAL)
include(unit/raft-glue/tests.cmake OPTIONAL)
include(unit/broker/machine/tests.cmake OPTIONAL)
include(unit/broker/tests.cmake OPTIONAL)
include(unit/http/tests.cmake)
include(unit/nameserver/tests.cmake OPTIONAL)
include(unit/client/tests.cmake OPTIONAL)
include(unit/admin/tests.cmake OPTIONAL)
include(sim/tests.cmake OPTIONAL)
include(fuzz/tests.cmake)
include(faults/tests.cmake)
include(mutants/tests.cmake)
include(model/tests.cmake)
include(tidy/tests.cmake OPTIONAL)
include(bench/bench.cmake OPTIONAL)
include(interop/apache/client.cmake)
include(integration/member.cmake)

# What the integration and interop tests run.
add_custom_target(test_programs)
add_dependencies(test_programs programs libraftmq client_member packaged_client archive_tool
                 fleet_client
                 apache_client raftmq_store_faults)
