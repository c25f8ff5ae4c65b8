"""A frozen node does not store the sends that clients have given up and repeated elsewhere."""

import os
import signal
import unittest

from tests.integration.remoting import encode, read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

ORDER = send_fields("T", 0, {})
CLIENT_TIMEOUT = 3.0  # A stock client's.


class FrozenNode(unittest.TestCase):
    def test_a_key_keeps_its_order_whether_the_node_led_or_followed(self):
        with Cluster() as cluster:
            cluster.wait_ready()
            cluster.wait_spread()
            cluster.create_topic("T")
            node = cluster.wait_leader("broker-a")
            groups = ("broker-a", "broker-b")
            # After a timeout, Java closes its connection and Go keeps it.
            java, go, one_way = (
                {group: cluster.open(cluster.address(node, group), CLIENT_TIMEOUT)
                 for group in groups} for _ in range(3))
            for group in groups:
                self.addCleanup(go[group].close)
                for client in (java, go, one_way):
                    client[group].send(ORDER, b"created")

            process = cluster.processes[f"node-{node}"]
            process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, process.pid, os.WSTOPPED)  # Its threads run on until then.
            try:
                self.give_up(java, go, one_way)
                for group in groups:
                    other = next(n for n in cluster.nodes if n != node)
                    with cluster.connect(group, other) as connection:
                        connection.send(ORDER, b"paid")
                        connection.send(ORDER, b"shipped")
            finally:
                process.send_signal(signal.SIGCONT)

            for group in groups:
                self.assertNotEqual(go[group].receive().code, 0)
                go[group].send(ORDER, b"closed")  # Behind all that this node still held.
                with cluster.connect(group) as connection:
                    bodies = [message.body for message in read_queue(connection, "T", 0)]
                self.assertEqual([body for body in bodies if body != b"logged"],
                                 [b"created"] * 3 + [b"paid", b"shipped", b"closed"], group)

            def logged():
                with cluster.connect("broker-b") as connection:
                    return b"logged" in [m.body for m in read_queue(connection, "T", 0)]

            wait_for("the follower's one-way send", logged)

    def give_up(self, java, go, one_way):
        for connection in one_way.values():
            connection.oneway(Request.SEND_MESSAGE_V2, ORDER, b"logged")
            connection.close()
        for connection in (*java.values(), *go.values()):
            connection.send_raw(encode(Request.SEND_MESSAGE_V2, ORDER, b"paid", opaque=1000))
        with self.assertRaises(TimeoutError):
            connection.receive()
        for connection in java.values():
            connection.close()
