"""Damages the files of broker-a's replicas, and reads what is left."""

import glob
import os

from tests.integration.remoting import message_position, read_queue, send_fields
from tests.testkit.cluster import wait_for

GROUP = "broker-a"
BLOCK = 4096


def data(cluster, node, *below):
    return os.path.join(cluster.directory, f"node-{node}", "broker-a", *below)


def segments(cluster, node):
    return sorted(glob.glob(data(cluster, node, "log", "segment-*")))


def flip(path, offset):
    """Another bit in the byte there."""
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 0x01]))


def send(cluster, *bodies):
    """Returns their positions."""
    with cluster.connect(GROUP) as connection:
        return [message_position(connection.send(send_fields("T", 0, {}), body).fields["msgId"])
                for body in bodies]


def stored(cluster, node=None):
    with cluster.connect(GROUP, node) as connection:
        return [message.body for message in read_queue(connection, "T", 0)]


def field(cluster, node, name):
    return (cluster.status(node, GROUP) or {}).get(name, 0)


def wait_applied(cluster):
    last = field(cluster, cluster.wait_leader(GROUP), "lastIndex")
    wait_for("all replicas to catch up",
             lambda: all(field(cluster, n, "appliedIndex") >= last for n in cluster.nodes), 90)


def zero(cluster, node, position, size):
    with open(segments(cluster, node)[0], "r+b") as segment:
        segment.seek(position)
        segment.write(bytes(size))


def lose_tail(cluster, body):
    """Nodes 1 and 2 acknowledge a message and die. Node 2 loses it, and starts with node 3."""
    cluster.wait_ready()
    send(cluster, b"before")
    wait_applied(cluster)
    cluster.kill(3)
    end = field(cluster, 2, "logEndPosition")
    (position,) = send(cluster, body)
    cluster.kill(2)
    cluster.kill(1)
    # Whether the durable mark had moved in the last second is chance.
    for name in glob.glob(data(cluster, 2, "log", "durable.*")):
        os.remove(name)
    zero(cluster, 2, end, position - end + BLOCK - position % BLOCK)
    # An entry of the leader's own behind it would prove that the message was synced.
    zero(cluster, 2, position + len(body), 4 * BLOCK)
    cluster.start(2)
    cluster.start(3)
    wait_for("node 2 to say for whom it waits",
             lambda: "may hold acknowledged entries member=1" in cluster.log(2))
    assert cluster.leader(GROUP) is None
