# Layers, banned calls and lengths. The lint part checks formats, which needs one release of clang.
find_program(PYTHON3 python3 REQUIRED)
add_test(NAME tidy/check COMMAND ${PYTHON3} ${CMAKE_SOURCE_DIR}/tests/tidy/check.py --no-format)
add_test(NAME tidy/links COMMAND ${PYTHON3} -B ${CMAKE_SOURCE_DIR}/tests/tidy/links.py)
add_test(NAME tidy/decisions COMMAND ${PYTHON3} -B ${CMAKE_SOURCE_DIR}/tests/tidy/decisions.py)
set_tests_properties(tidy/check tidy/links tidy/decisions PROPERTIES LABELS source)
add_test(NAME tidy/reference COMMAND ${PYTHON3} -B ${CMAKE_SOURCE_DIR}/deploy/reference.py --check
                                     --bin ${CMAKE_BINARY_DIR}/bin)
