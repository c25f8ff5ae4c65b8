raftmq_unit_test(http/prometheus LINK raftmq_http)
raftmq_unit_test(broker/http/sessions LINK raftmq_console)
raftmq_unit_test(broker/http/api_turns LINK raftmq_console)
