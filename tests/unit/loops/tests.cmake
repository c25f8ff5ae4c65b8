raftmq_unit_test(loops/loop_pool LINK raftmq_loops)
