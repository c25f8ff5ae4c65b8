"""A record that has lost entries does not know that a new broker group has served."""

import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import send_fields
from tests.testkit.cluster import METADATA_GROUP, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import WrittenCluster

NEW = "broker-d"
HOSTS = (2, 3, 4)


class CanceledAddition(unittest.TestCase):
    @pytest.mark.long
    def test_replicas_with_messages_are_quarantined(self):
        with WrittenCluster(groups=1) as cluster:
            cluster.wait_well()
            cluster.add_user("app", "Pub", "Topic:*")
            self.add_while_node_1_is_away(cluster)
            self.repeat(cluster, "topic", "create", "Orders", "-q1", "-b", NEW)
            with Signed(wait_for("a route", lambda: cluster.routed(NEW)), "app") as connection:
                connection.send(send_fields("Orders", 0, {}), b"acknowledged")
            for node in HOSTS:
                cluster.kill(node)
            cluster.start(1)
            for group in (METADATA_GROUP, "broker-a"):
                self.repeat(cluster, "broker-group", "unsafe-recover", group, "--yes-lose-data")
            self.repeat(cluster, "operation", "cancel", "1")
            for node in HOSTS:
                cluster.start(node)
            stores = [Path(cluster.directory, f"node-{node}") for node in HOSTS]
            wait_for("them to go", lambda: not any((at / NEW).exists() for at in stores), 60)
            kept = [at for at in stores if (at / "raftmq.quarantine" / f"{NEW}.1").exists()]
            self.assertGreaterEqual(len(kept), 2)  # The third may never have had the message.

    def add_while_node_1_is_away(self, cluster):
        add = ("broker-group", "add", NEW, "-N", "2,3,4", "--yes")
        cluster.join(4)
        self.repeat(cluster, *add, "--dry-run")
        cluster.stop(4)
        cluster.cli(*add, "--no-wait")
        topology = Path(cluster.directory, "node-1", "topology.json")
        wait_for("node 1 to know of it", lambda: NEW in topology.read_text())
        cluster.stop(1)
        cluster.start(4)
        wait_for("the group", lambda: cluster.groups().get(NEW, {}).get("state") == "active", 60)

    def repeat(self, cluster, *words):
        def succeeds():
            try:
                cluster.cli(*words)
            except AssertionError:
                return False
            return True

        wait_for(" ".join(words), succeeds, 60)
