"""Operates a mirror by raw requests, and plays the clients of its source."""

import json

from tests.integration.remoting import message_position, messages, pull, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors.mirror import Engine, now_ms

GROUP = "broker-a"
READER = "TOOLS_CONSUMER"
COMMIT, ROLLBACK = 8, 12
HOUR_MS = 3600 * 1000


class Mirror(Engine):
    """The operator's side; the broker's own engine does the work."""

    def __init__(self, cluster, group=GROUP):
        super().__init__(cluster, group)

    def begin(self, nameservers, kind, user=None, rate=0, **more):
        signed = {"accessKey": user, "secretKey": secret_of(user)} if user else {}
        source = {"kind": kind, "nameservers": nameservers, **signed, **more}
        self.control("start", json.dumps(source).encode(), rate=rate)

    def wait(self, what, condition, seconds=60.0):
        """For a status, whose "report" is never None here."""
        seen = {}

        def holds():
            seen.update(self.status())
            seen["report"] = seen.get("report") or {}
            return condition(seen)

        try:
            wait_for(what, holds, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}") from None
        return seen

    def wait_copied(self, count):
        return self.wait(f"{count} messages", lambda status: status["messages"] >= count)

    def wait_end(self, phase="done", seconds=60.0):
        """Of a cut-over, which goes back to copying if it is aborted."""
        status = self.wait("the cut-over's end", lambda status: status["phase"] in (
            "done", "copying", "stopped"), seconds)
        assert status["phase"] == phase, status
        return status

    def kill_leader(self):
        leader = self.cluster.wait_leader(self.group)
        self.cluster.kill(leader)
        self.cluster.wait_leader(self.group, other_than=leader)
        self.cluster.start(leader)


def send(connection, topic, queue, key, body=None, expect=0, **pairs):
    return connection.invoke(Request.SEND_MESSAGE_V2,
                             send_fields(topic, queue, {"UNIQ_KEY": key, **pairs}),
                             body or key.encode(), expect)


def send_timer(connection, topic, key, after_ms):
    return send(connection, topic, 0, key, TIMER_DELIVER_MS=now_ms() + after_ms)


def send_half(connection, topic, key):
    """Returns the fields of its END_TRANSACTION."""
    fields = send_fields(topic, 0, {"UNIQ_KEY": key, "TRAN_MSG": "true", "PGROUP": "Payers"},
                         "Payers")
    sent = connection.invoke(Request.SEND_MESSAGE_V2, fields | {"f": "4", "g": str(now_ms())},
                             key.encode()).fields
    return {"producerGroup": "Payers", "commitLogOffset": str(message_position(sent["msgId"])),
            "tranStateTableOffset": sent["queueOffset"], "topic": topic, "msgId": key,
            "fromTransactionCheck": "false"}


def decide(connection, half, outcome):
    connection.invoke(Request.END_TRANSACTION, half | {"commitOrRollback": str(outcome)})


def read(connection, topic, queue):
    """A queue's messages, without creating a consumer group."""
    found = []
    offset = int(connection.invoke(Request.GET_MIN_OFFSET,
                                   {"topic": topic, "queueId": str(queue)}).fields["offset"])
    while (frame := pull(connection, topic, queue, offset, group=READER)).code == 0:
        found += messages(frame.body)
        offset = int(frame.fields["nextBeginOffset"])
    assert frame.code == Response.PULL_NOT_FOUND, (frame.code, frame.remark)
    return found


def keys(connection, topic, queue=0):
    return [message.properties["UNIQ_KEY"] for message in read(connection, topic, queue)]


def essence(connection, topic, queue):
    """What a mirror must preserve."""
    return [(message.queue_offset, message.store_ms, message.born_ms, message.body,
             message.properties) for message in read(connection, topic, queue)]


def commit_offset(connection, group, topic, queue, offset):
    connection.invoke(Request.UPDATE_CONSUMER_OFFSET,
                      {"consumerGroup": group, "topic": topic, "queueId": str(queue),
                       "commitOffset": str(offset)})


def offset_of(connection, group, topic, queue):
    frame = connection.invoke(Request.QUERY_CONSUMER_OFFSET,
                              {"consumerGroup": group, "topic": topic, "queueId": str(queue),
                               "setZeroIfNotFound": "false"}, expect=None)
    return int(frame.fields["offset"]) if frame.code == 0 else None


def pop(connection, group, topic, count, invisible_ms):
    """The frame, and its messages."""
    frame = connection.invoke(Request.POP_MESSAGE, {
        "consumerGroup": group, "topic": topic, "queueId": "-1", "maxMsgNums": str(count),
        "invisibleTime": str(invisible_ms), "pollTime": "0", "bornTime": str(now_ms()),
        "initMode": "0", "expType": "TAG", "exp": "*", "order": "false"}, expect=None)
    return frame, messages(frame.body) if frame.code == 0 else []


def acknowledge(connection, group, frame, message, first_offset, broker=GROUP):
    popped = frame.fields
    handle = (f"{first_offset} {popped['popTime']} {popped['invisibleTime']} {popped['reviveQid']} "
              f"0 {broker} {message.queue_id} {message.queue_offset}")
    connection.invoke(Request.ACK_MESSAGE, {
        "consumerGroup": group, "topic": message.topic, "queueId": str(message.queue_id),
        "extraInfo": handle, "offset": str(message.queue_offset)})


def topics_of(connection):
    return json.loads(connection.invoke(Request.GET_ALL_TOPIC_CONFIG).body)["topicConfigTable"]


def waiting_delays(cluster, group, topic):
    with cluster.connect(group) as connection:
        frame = call(connection, Request.RAFTMQ_LIST_DELAYED, topic=topic, maxNum=10)
        return json.loads(frame.body)["waiting"]
