find_program(PYTHON3 python3 REQUIRED)
foreach(model transactions check_choice late_sends offsets)
  add_test(NAME model/${model} COMMAND ${PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/check.py
                                       ${CMAKE_CURRENT_LIST_DIR}/${model}.pml)
  set_tests_properties(model/${model} PROPERTIES LABELS source SKIP_RETURN_CODE 77)
endforeach()
