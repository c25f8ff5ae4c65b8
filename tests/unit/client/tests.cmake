set(FAKE_BROKER ${CMAKE_SOURCE_DIR}/tests/support/fake_broker.c
                ${CMAKE_SOURCE_DIR}/tests/support/fake_broker_consumer.c
                ${CMAKE_SOURCE_DIR}/tests/support/fake_broker_pop.c
                ${CMAKE_SOURCE_DIR}/tests/support/fake_broker_producer.c
                ${CMAKE_SOURCE_DIR}/tests/support/loop_peer.c)
raftmq_unit_test(client/parts LINK raftmq_client)
set(PRODUCER_FIXTURE ${FAKE_BROKER} ${CMAKE_CURRENT_LIST_DIR}/producer/producer_fixture.c)
raftmq_unit_test(client/producer/producer LINK raftmq_client SOURCES ${PRODUCER_FIXTURE})
raftmq_unit_test(client/producer/producer_async LINK raftmq_client SOURCES ${PRODUCER_FIXTURE})
raftmq_unit_test(client/net/routes LINK raftmq_client SOURCES ${PRODUCER_FIXTURE})
raftmq_unit_test(client/producer/transaction LINK raftmq_client SOURCES ${PRODUCER_FIXTURE})
raftmq_unit_test(client/consumer/consumer LINK raftmq_client SOURCES ${FAKE_BROKER})
raftmq_unit_test(client/consumer/orderly LINK raftmq_client SOURCES ${FAKE_BROKER})
raftmq_unit_test(client/consumer/broadcast LINK raftmq_client
                 SOURCES ${FAKE_BROKER} ${CMAKE_SOURCE_DIR}/tests/support/golden.c)
set(SIMPLE_CONSUMER_FIXTURE ${FAKE_BROKER} ${CMAKE_CURRENT_LIST_DIR}/pop/simple_consumer_fixture.c)
raftmq_unit_test(client/pop/simple_consumer LINK raftmq_client SOURCES ${SIMPLE_CONSUMER_FIXTURE})
raftmq_unit_test(client/pop/ack LINK raftmq_client SOURCES ${SIMPLE_CONSUMER_FIXTURE})
raftmq_unit_test(client/producer/request LINK raftmq_client SOURCES ${FAKE_BROKER})
raftmq_unit_test(client/admin LINK raftmq_client SOURCES ${FAKE_BROKER})
