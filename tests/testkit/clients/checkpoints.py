"""Transactions as Flink's sink makes them: it stores the half messages of a checkpoint, and then
commits all at once, one way and with fromTransactionCheck=true."""

import json

from tests.integration.remoting import ONEWAY, RESPONSE, encode, message_position, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

WINDOW = 500


def signed(connection, fields, body=b""):
    return connection.sign(fields, body) if hasattr(connection, "sign") else fields


def connect_leaders(cluster, stack):
    """One connection to each group. A broker closes one that does not authenticate soon."""
    connections = []
    for group in cluster.group_names:
        address = cluster.address(cluster.wait_leader(group), group)
        connections.append(stack.enter_context(cluster.open(address, 60)))
        connections[-1].invoke(Request.RAFTMQ_STATUS)
    return connections


def store_halves(connection, topic, keys):
    """Each key is also its body. Returns the fields of each commit."""
    commits = []
    for at in range(0, len(keys), WINDOW):
        window, frames = keys[at:at + WINDOW], {}
        for number, key in enumerate(window):
            fields = send_fields(topic, 0, {"UNIQ_KEY": key, "TRAN_MSG": "true", "PGROUP": "P"})
            frames[number] = encode(Request.SEND_MESSAGE_V2,
                                    signed(connection, fields | {"f": "4"}, key.encode()),
                                    key.encode(), number)
        connection.send_raw(b"".join(frames.values()))
        responses = {}
        while len(responses) < len(window):
            frame = connection.receive()
            if frame.flag & RESPONSE:
                assert frame.code == 0, frame.remark
                responses[frame.opaque] = frame.fields
        commits += [{"producerGroup": "P", "tranStateTableOffset": fields["queueOffset"],
                     "commitLogOffset": str(message_position(fields["msgId"])),
                     "commitOrRollback": "8", "fromTransactionCheck": "true"}
                    for _, fields in sorted(responses.items())]
    return commits


def commit_frames(connection, commits):
    return b"".join(encode(Request.END_TRANSACTION, signed(connection, fields), flag=ONEWAY)
                    for fields in commits)


def wait_decided(connections, seconds):
    def decided():
        return not any(
            json.loads(connection.invoke(Request.RAFTMQ_STATUS).body)["counters"]["pending"]
            for connection in connections)

    wait_for("all transactions to be decided", decided, seconds)
