"""A push consumer of Python's rocketmq 0.4.4, which wraps the C++ client, as an agent.

Arguments: the nameserver, the topic, a user and its secret. Commands:

    hang OFFSET    from this queue offset on, the listener does not return
    start
    seen           the offsets that the listener has finished
"""

import os
import sys
import threading

from rocketmq.client import PushConsumer

changed = threading.Condition()
listener = {"hangs_at": sys.maxsize, "seen": []}


def on_message(message):
    with changed:
        changed.wait_for(lambda: message.queue_offset < listener["hangs_at"])
        listener["seen"].append(message.queue_offset)


def main():
    nameserver, topic, user, secret = sys.argv[1:]
    consumer = PushConsumer("G")
    consumer.set_namesrv_addr(nameserver)
    consumer.set_session_credentials(user, secret, "LOCAL")
    consumer.subscribe(topic, on_message)
    print("ok", flush=True)
    for command, *words in map(str.split, sys.stdin):
        if command == "start":
            consumer.start()
        with changed:
            if command == "hang":
                listener["hangs_at"] = int(words[0])
                changed.notify_all()
            print("ok", *listener["seen"], flush=True)
    os._exit(0)  # A shutdown would wait for the listener.


main()
