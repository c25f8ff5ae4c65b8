raftmq_unit_test(store/kv LINK raftmq_store)
raftmq_unit_test(store/kv_once LINK raftmq_store)
raftmq_unit_test(store/kv_full LINK raftmq_store)
raftmq_unit_test(store/kv_bulk LINK raftmq_store)
