raftmq_unit_test(loops/loop_pool LINK raftmq_loops)
raftmq_unit_test(loops/disk_share LINK raftmq_loops)
