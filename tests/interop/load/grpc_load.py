"""The Python gRPC SDK at its defaults. See Application in ../failover_clients.py."""

import itertools
import os
import sys
import threading
import traceback

import rocketmq as mq

KEYS = 6


def report(*words):
    os.write(1, (" ".join(words).replace("\n", " ") + "\n").encode())


class Listener(mq.MessageListener):
    def consume(self, message):
        report("got", message.body.decode())
        return mq.ConsumeResult.SUCCESS


def repeat(producer, stream, topic, stop):
    for number in itertools.count():
        if stop.wait(0.1):
            return
        body = f"{stream}:{number}"
        message = mq.Message()
        message.topic, message.body = topic, body.encode()
        if stream == "keyed":
            message.message_group = f"key{number % KEYS}"
        report("sending", body)
        try:
            producer.send(message)
            report("sent", body)
        except Exception as error:
            report("failed", body, str(error))


def main(endpoints, plain, keyed, *user):
    configuration = mq.ClientConfiguration(endpoints, mq.Credentials(*user))
    producer = mq.Producer(configuration, (plain, keyed))
    producer.startup()
    for topic in plain, keyed:
        mq.PushConsumer(configuration, topic, Listener(), {topic: mq.FilterExpression()}).startup()
    stop = threading.Event()
    threads = [threading.Thread(target=repeat, args=(producer, stream, topic, stop))
               for stream, topic in (("plain", plain), ("keyed", keyed))]
    report("state", "ready")
    input()
    for thread in threads:
        thread.start()
    input()
    stop.set()
    for thread in threads:
        thread.join()
    report("state", "stopped")
    input()


try:
    main(*sys.argv[1:])
except Exception:
    traceback.print_exc()
os._exit(1)  # The SDK's threads would keep the process.
