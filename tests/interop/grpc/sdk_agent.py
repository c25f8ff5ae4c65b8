"""Drives the Python SDK. See Sdk in tests/testkit/stock/grpc_sdks.py."""

import os
import sys
import threading
import time

import rocketmq as mq


def report(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


class Checker(mq.TransactionChecker):
    def check(self, message):
        outcomes = mq.TransactionResolution
        return outcomes.COMMIT if b"commit" in message.body else outcomes.ROLLBACK


class Listener(mq.MessageListener):
    def __init__(self, group):
        self.group = group

    def consume(self, message):
        body = message.body.decode()
        report("got", self.group, body, "corrupt" if message.corrupted else message.message_id,
               message.tag, ",".join(sorted(message.keys)), message.properties.get("color"),
               int(time.time() * 1000))
        return mq.ConsumeResult.FAILURE if body.startswith("poison") else mq.ConsumeResult.SUCCESS


def receive(consumer, listener, invisible=30):
    while True:
        try:
            for message in consumer.receive(16, invisible) or []:
                if listener.consume(message) == mq.ConsumeResult.SUCCESS:
                    consumer.ack(message)
                else:
                    consumer.change_invisible_duration(message, 1)
        except Exception as error:
            report("failed", repr(error))
            time.sleep(0.1)


class Agent:
    def __init__(self):
        self.lite = {}

    def connect(self, endpoints, timeout, *credentials):
        self.configuration = mq.ClientConfiguration(
            endpoints, mq.Credentials(*credentials), request_timeout=int(timeout))

    def producer(self, topic):
        self.sender = mq.Producer(self.configuration, (topic,), checker=Checker())
        self.sender.startup()

    def send(self, topic, body):
        kind, *rest = body.split(":")
        message = mq.Message()
        message.topic, message.body, message.tag = topic, body.encode(), "tag"
        for key in "k1", "k2":
            message.keys = key  # The setter adds.
        message.add_property("color", "blue")
        if kind == "fifo":
            message.message_group = rest[0]
        elif kind == "lite":
            message.lite_topic = rest[0]
        elif kind == "once":
            message.add_property("RAFTMQ_IDEMPOTENCY_KEY", rest[0])
        elif kind == "rank":
            message.priority = int(rest[0])
        elif kind in ("delay", "recall"):
            message.delivery_timestamp = int(rest[0])
        transactional = kind.endswith(("commit", "rollback"))
        transaction = self.sender.begin_transaction() if transactional else None
        receipt = self.sender.send(message, transaction)
        if kind in ("commit", "rollback"):
            getattr(transaction, kind)()
        elif kind == "recall":
            self.sender.recall_message(topic, receipt.recall_handle)
        report("sent", body, receipt.message_id)

    def simple(self, group, topic):
        consumer = mq.SimpleConsumer(self.configuration, group, {topic: mq.FilterExpression("tag")})
        consumer.startup()
        threading.Thread(target=receive, args=(consumer, Listener(group))).start()

    def push(self, group, topic):
        mq.PushConsumer(self.configuration, group, Listener(group),
                        {topic: mq.FilterExpression("tag")}).startup()

    def lite_simple(self, group, topic):
        self.lite[group] = mq.LiteSimpleConsumer(topic, self.configuration, group)
        self.lite[group].startup()
        threading.Thread(target=receive, args=(self.lite[group], Listener(group), 10)).start()

    def lite_push(self, group, topic):
        self.lite[group] = mq.LitePushConsumer(self.configuration, group, topic, Listener(group))
        self.lite[group].startup()

    def subscribe(self, group, name):
        self.lite[group].subscribe_lite(name)


agent = Agent()
for line in sys.stdin:
    command, *arguments = line.split()
    try:
        getattr(agent, command)(*arguments)
        report("done")
    except Exception as failure:
        report("done", repr(failure), failure)
os._exit(0)
