"""Two separately configured brokers on adjacent ports upgrade from release 0.2."""

import os
import unittest

from tests.integration.ports import port_run
from tests.testkit.archive import backups
from tests.testkit.cluster import BINARIES, Cluster, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.rounds import TIMERS_PER_SECOND, wait_rounds


class Neighbour(Cluster):
    """One broker with the default metadata ports."""

    def __init__(self, port, raft_port):
        super().__init__(nodes=0, groups=1)
        self.node_ports, self.raft_offset = {1: port}, raft_port - port
        self.broker_program = released.program("raftmq-broker", 2)

    def node_arguments(self, node):
        return ["logLevel=info" if word.startswith("metadataPortOffset=") else word
                for word in super().node_arguments(node)]

    def start_upgraded(self):
        self.broker_program = os.path.join(BINARIES, "raftmq-broker")
        self.start(1)
        self.wait_ready()


class AdjacentPorts(unittest.TestCase):
    def upgrade_in_turn(self, raft_distance):
        port = port_run(20) + 3
        with Neighbour(port, port + 8) as lower, \
                Neighbour(port + 1, port + 8 + raft_distance) as upper:
            for broker in lower, upper:
                backups.send(broker, "T", b"kept")
            upper.stop(1)
            upper.start_upgraded()
            wait_for("the taken port", lambda: "raftmq.metadata" in upper.log(1))
            lower.stop(1)
            # Release 0.3 tried the port once a second.
            wait_rounds(upper, "timers", 2 * TIMERS_PER_SECOND)
            lower.start_upgraded()
            wait_for("the cause", lambda: "another broker" in upper.cli("cluster", "status"))

            for broker in lower, upper:
                broker.stop(1)
            for broker in upper, lower:
                broker.start_upgraded()
                self.assertEqual(backups.bodies(broker, "T"), [b"kept"])
                wait_for("the cause", lambda: "another broker" in upper.cli("cluster", "status"))

    def test_both_ports(self):
        self.upgrade_in_turn(1)

    def test_only_the_client_ports(self):
        self.upgrade_in_turn(4)
