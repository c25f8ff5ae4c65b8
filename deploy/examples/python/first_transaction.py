"""Sends a transactional message over gRPC and receives it. See docs/guide/grpc.md."""

import os
import sys

import rocketmq as mq

committed: set[str] = set()  # Stands in for your database.


class Checker(mq.TransactionChecker):  # type: ignore[misc]
    """The broker asks this when neither a commit nor a rollback arrives."""

    def check(self, message: mq.Message) -> mq.TransactionResolution:
        # The message id names this attempt. The order would also match an earlier, failed one.
        if message.message_id in committed:
            return mq.TransactionResolution.COMMIT
        # A real checker must first make sure that the payment can no longer succeed.
        return mq.TransactionResolution.ROLLBACK


endpoints = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081"
# Empty credentials suit an open cluster, such as that of `raftmq dev`.
credentials = mq.Credentials(os.environ.get("RAFTMQ_ACCESS_KEY", ""),
                             os.environ.get("RAFTMQ_SECRET_KEY", ""))
configuration = mq.ClientConfiguration(endpoints, credentials, request_timeout=10)
producer = mq.Producer(configuration, ["Orders"], checker=Checker())
producer.startup()

message = mq.Message()
message.topic = "Orders"
message.body = b"order-1 is paid"
message.add_property("order", "order-1")

transaction = producer.begin_transaction()
receipt = producer.send(message, transaction)  # Stored, but invisible.
committed.add(receipt.message_id)              # Part of your local transaction.
transaction.commit()                           # Returns once a majority has the commit on disk.
producer.shutdown()

consumer = mq.SimpleConsumer(configuration, "shipping", {"Orders": mq.FilterExpression()})
consumer.startup()
for received in consumer.receive(max_message_num=16, invisible_duration=30):
    print("received:", received.body.decode())
    consumer.ack(received)
consumer.shutdown()
