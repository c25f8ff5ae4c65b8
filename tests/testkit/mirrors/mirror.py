"""Plays a mirror's engine by hand: the messages, records and requests of mirror_protocol.h."""

import itertools
import json
import struct
import time
import zlib

from tests.integration.remoting import properties
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

OFFSET, HALF, DELAY, WITHDRAW, POP, POPS_CLEAR = range(1, 7)
COMMITTED = 4
MIRRORING, FENCED, MIRROR_PHASE, MIRROR_OFFSET, FOREIGN_POSITION = "83", "84", "85", "86", "87"
RECORD = struct.Struct("<BBIiQqQQ")
CUT_OVER = ("fencing", "draining", "carrying", "verifying", "switching", "done")


def now_ms():
    return int(time.time() * 1000)


def stored(topic, queue, offset, body, pairs, store_ms=1, position=0, sys_flag=0, reconsumed=0):
    """A message as Apache's broker returns it. Bit 0x10 of sys_flag gives it an IPv6 born host."""
    text = properties(pairs).encode()
    born_host = bytes(range(1, 17)) if sys_flag & 0x10 else bytes([10, 0, 0, 7])
    rest = (struct.pack(">IIiIqqiq", 0xDAA320A7, zlib.crc32(body) & 0x7FFFFFFF, queue, 5, offset,
                        position, sys_flag, 1600000000000)
            + born_host + struct.pack(">Iq4BIiqi", 4321, store_ms, 10, 0, 0, 9, 10911, reconsumed,
                                      0, len(body))
            + body + bytes([len(topic)]) + topic.encode() + struct.pack(">H", len(text)) + text)
    return struct.pack(">I", 4 + len(rest)) + rest


def record(kind, *, flags=0, count=0, queue=0, key=0, offset=0, time_ms=0, delay_ms=0, group="",
           topic="", lite="", message=b""):
    names = b"".join(bytes([len(name)]) + name.encode() for name in (group, topic, lite))
    return (RECORD.pack(kind, flags, count, queue, key, offset, time_ms, delay_ms) + names
            + struct.pack("<I", len(message)) + message)


def records(body):
    found = []
    while body:
        fields = dict(zip(("kind", "flags", "count", "queue", "key", "offset", "time_ms",
                           "delay_ms"), RECORD.unpack_from(body), strict=True))
        body = body[RECORD.size:]
        for name in ("group", "topic", "lite"):
            fields[name], body = body[1:1 + body[0]].decode(), body[1 + body[0]:]
        (size,) = struct.unpack_from("<I", body)
        found.append(fields | {"message": body[4:4 + size]})
        body = body[4 + size:]
    return found


class Engine:
    """Asks whichever replica of a group leads, and again if the outcome is open."""

    def __init__(self, cluster, group):
        self.cluster = cluster
        self.group = group
        self.id = None

    def ask(self, code, fields=None, body=b"", expect=0):
        fields = {key: str(value) for key, value in (fields or {}).items()}
        fields |= {"rmqMirror": self.id} if self.id else {}

        def answered():
            try:
                with self.cluster.connect(self.group) as connection:
                    frame = connection.invoke(code, fields, body, expect=None)
            except OSError:
                return None
            return None if frame.fields.get("status") in ("2", "3", "4", "30", "31") else frame

        frame = wait_for(f"a response to {code!r}", answered)
        assert expect is None or frame.code == expect, (code, frame.code, frame.remark)
        return frame

    def control(self, action, body=b"", expect=0, **fields):
        return self.ask(Request.RAFTMQ_MIRROR_CONTROL, {"action": action, **fields}, body, expect)

    def start(self, nameservers, kind="apache", **more):
        source = {"kind": kind, "nameservers": nameservers, "external": True, **more}
        self.id = str(json.loads(self.control("start", source).body)["id"])

    def status(self):
        return json.loads(self.ask(Request.RAFTMQ_MIRROR_STATUS).body)

    def create_topic(self, topic, queues=2, **more):
        self.ask(Request.UPDATE_AND_CREATE_TOPIC,
                 {"topic": topic, "defaultTopic": "TBW102", "readQueueNums": queues,
                  "writeQueueNums": queues, "perm": 6, "topicFilterType": "SINGLE_TAG",
                  "order": "false", **more})

    def put(self, topic, queue, offset, messages, expect=0, **more):
        return self.ask(Request.RAFTMQ_MIRROR_IMPORT,
                        {"topic": topic, "queueId": queue, "offset": offset, **more},
                        b"".join(messages), expect)

    def carry(self, *some):
        fields = self.ask(Request.RAFTMQ_MIRROR_CARRY, {}, b"".join(some)).fields
        assert fields["rejected"] == "0", fields

    def step(self, before, after, body=b"", expect=0, **fields):
        return self.ask(Request.RAFTMQ_MIRROR_STEP, {"from": before, "to": after, **fields}, body,
                        expect)

    def cut_over(self):
        self.control("cutover")
        for before, after in itertools.pairwise(CUT_OVER):
            self.step(before, after, expect=None)  # It may have been sent twice.
            assert self.status()["phase"] == after
