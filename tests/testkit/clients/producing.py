"""A test case that sends to a topic of its own, and reads back what was stored."""

import json
import struct
import time
import unittest

from tests.integration.remoting import AGAIN, properties, read_queue, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

GROUPS = A, B, C = "broker-a", "broker-b", "broker-c"
KEY = "AC110002000118B4AAC28B6A0E1F0000"
HOUR = {"TIMER_DELAY_SEC": "3600"}


def now():
    return int(time.time() * 1000)


def batch_item(body, pairs):
    text = properties(pairs).encode()
    return (struct.pack(">5i", 22 + len(body) + len(text), 0, 0, 0, len(body)) + body
            + struct.pack(">H", len(text)) + text)


class Producing(unittest.TestCase):
    def setUp(self):
        self.topic = self._testMethodName

    def ask(self, group, code, fields, body=b"", expect=0):
        def answered():
            with self.connect(group) as connection:
                frame = connection.invoke(code, fields, body, expect=None)
            return (frame.code == expect or frame.code not in AGAIN) and frame

        frame = wait_for("a response", answered)
        self.assertEqual(frame.code, expect, frame.remark)
        return frame

    def send(self, group, body, born=None, expect=0, **pairs):
        fields = {**send_fields(self.topic, 0, {"UNIQ_KEY": KEY, **pairs}), "g": str(born or now())}
        return self.ask(group, Request.SEND_MESSAGE_V2, fields, body, expect).fields

    def send_batch(self, *items, expect=0):
        self.ask(A, Request.SEND_BATCH_MESSAGE, {**send_fields(self.topic, 0, {}), "m": "true"},
                 b"".join(batch_item(*item) for item in items), expect)

    def recall(self, group, sent, expect=0):
        return self.ask(group, Request.RECALL_MESSAGE,
                        {"topic": self.topic, "recallHandle": sent["recallHandle"]}, expect=expect)

    def read(self, group):
        with self.connect(group) as connection:
            return read_queue(connection, self.topic, 0)

    def bodies(self, group):
        return [message.body for message in self.read(group)]

    def waiting(self, group):
        frame = self.ask(group, Request.RAFTMQ_LIST_DELAYED, {"topic": self.topic, "maxNum": "9"})
        return json.loads(frame.body)["waiting"]

    def fired(self, **timer):
        """What all groups deliver before a last timer."""
        for group in GROUPS:
            self.send(group, b"last", UNIQ_KEY="last", **timer)
        wait_for("the last timers", lambda: all(b"last" in self.bodies(group) for group in GROUPS))
        return sorted(body for group in GROUPS for body in self.bodies(group) if body != b"last")
