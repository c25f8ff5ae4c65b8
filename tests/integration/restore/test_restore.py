"""The restore of one group in docs/reference/recovery.md, beside groups that are healthy."""

import re
import shutil
import signal
import unittest
from pathlib import Path

from tests.integration.remoting import read_queue, send_fields
from tests.testkit.clients.consumers import Running
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.record import wait_current
from tests.testkit.hosts.disk_images import copy_data
from tests.testkit.paths import ROOT

RESTORED, HEALTHY = "broker-a", "broker-b"


def page_commands():
    section = (ROOT / "docs/reference/recovery.md").read_text().split("## Back up and restore")[1]
    return re.findall(r"`raftmq (.+?)`", section)


class Restore(unittest.TestCase):
    def send(self, group, *bodies):
        with self.cluster.connect(group) as connection:
            for body in bodies:
                connection.send(send_fields("T", 0, {}), body)

    def bodies(self, group, topic="T"):
        with self.cluster.connect(group) as connection:
            return [message.body for message in read_queue(connection, topic, 0)]

    def directory(self, node):
        return Path(self.cluster.directory, f"node-{node}", RESTORED)

    def test_one_group_returns_to_its_backup_and_the_others_lose_nothing(self):
        self.cluster = cluster = self.enterContext(Cluster(secured=True, settings={
            "leaderBalanceDelayMs": 0}))
        cluster.wait_ready()
        wait_current(cluster)
        cluster.create_topic("T", 1)
        cluster.create_topic("Deleted", 1)
        self.send(RESTORED, b"before")
        with cluster.connect(RESTORED) as connection:
            connection.send(send_fields("Deleted", 0, {}), b"missed")
        cluster.wait_applied()
        cluster.stop(1)
        backup = copy_data(self.directory(1), Path(cluster.directory, "backup"))
        # The backup's node lacks these, so they are lost if its copy of the healthy group wins.
        self.send(RESTORED, b"after")
        consumer = Running("G", "T")
        with cluster.connect(RESTORED) as connection:
            consumer.catch_up(connection)
        acknowledged = [b"%d" % number for number in range(5)]
        self.send(HEALTHY, *acknowledged)
        cluster.cli_when_well("topic", "delete", "Deleted")

        cluster.stop(2)
        cluster.stop(3)
        cluster._end("nameserver-0", signal.SIGTERM)
        for node in cluster.nodes:
            shutil.rmtree(self.directory(node))
        copy_data(backup, self.directory(1))
        cluster.start_nameserver(0)
        for node in cluster.nodes:
            cluster.start(node)
        cluster.wait_leader(HEALTHY)
        recover, _, rebalance = page_commands()  # The second is for a single replica.
        wait_for("the restored replica to register", lambda: cluster.address(1, RESTORED) in
                 cluster.cli("cluster", "status", "-b", RESTORED, expect=None))
        cluster.cli(*recover.split())
        self.assertIn("is done", cluster.cli(*rebalance.split()))

        cluster.kill(1)
        wait_for("the route", lambda: (leader := cluster.leader(RESTORED)) and
                 cluster.routed_leader(RESTORED) == cluster.address(leader, RESTORED))
        self.assertEqual(self.bodies(HEALTHY), acknowledged)
        self.assertEqual(self.bodies(RESTORED), [b"before"])
        self.assertEqual(self.bodies(RESTORED, "Deleted"), [b"missed"])
        self.send(RESTORED, b"in its place")
        with cluster.connect(RESTORED) as connection:
            self.assertIn(b"in its place", consumer.catch_up(connection))
