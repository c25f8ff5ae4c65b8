"""Transactions that release 0.2 left open are delivered once during and after an upgrade."""

import unittest

from tests.integration.remoting import read_queue
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.separate_groups import commit, shown

A, B, C = "broker-a", "broker-b", "broker-c"
# When a stage's transactions are committed by check-back. Node 1 leads A, and node 2 leads B.
STAGES = ("new claimant", "new peer", "upgraded")


class OpenTransactions(unittest.TestCase):
    def store(self, cluster, key, claimant, peer):
        """Returns a twin that the peer has committed, and a half message without a twin."""
        with cluster.connect(peer) as connection:
            end(connection, send_half(connection, "T", f"{key} twin", f"{key} twin".encode()))
        with cluster.connect(claimant) as connection:
            return [send_half(connection, "T", name, name.encode())
                    for name in (f"{key} twin", f"{key} single")]

    def settle(self, cluster, group, halves):
        for half in halves:
            commit(cluster, group, half, check=True)
        wait_for("the outcomes", lambda: all(
            shown(cluster, group, half)["state"] != "pending" for half in halves))
        outcomes = [shown(cluster, group, half) for half in halves]
        self.assertEqual([(outcome["state"], outcome["duplicate"]) for outcome in outcomes],
                         [("rolledback", True), ("committed", False)])

    def test_twins_end_as_duplicates_and_others_need_no_operator(self):
        cluster = Cluster(secured=True, settings={"electionTimeoutMs": 1000})
        cluster.level = 2
        new, cluster.broker_program = cluster.broker_program, released.program("raftmq-broker", 2)

        def upgrade(node):
            self.assertEqual(cluster.stop(node), 0)
            cluster.broker_program = new
            cluster.start(node)

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T", 1)
            new_claimant = self.store(cluster, STAGES[0], A, B)
            new_peer = self.store(cluster, STAGES[1], B, A)
            upgraded = self.store(cluster, STAGES[2], C, A)

            upgrade(1)
            cluster.wait_ready()
            self.settle(cluster, A, new_claimant)
            self.settle(cluster, B, new_peer)

            upgrade(2)
            cluster.wait_ready()
            upgrade(3)
            cluster.level = 3
            cluster.wait_ready()
            self.settle(cluster, C, upgraded)

            bodies = []
            for group in cluster.group_names:
                with cluster.connect(group) as connection:
                    bodies += [message.body.decode() for message in read_queue(connection, "T", 0)]
            self.assertCountEqual(
                bodies, [f"{stage} {kind}" for stage in STAGES for kind in ("twin", "single")])
