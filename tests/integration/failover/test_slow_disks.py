"""A leader whose disk is much slower than the others' hands over; equal disks change nothing."""

import signal
import time
import unittest

from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

GROUP = "broker-a"
STEADY = {"electionTimeoutMs": 1000}


def send(cluster, node):
    with cluster.open(cluster.address(node, GROUP), 30) as connection:
        return connection.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"x",
                                 expect=None).code == 0


class SlowDisks(unittest.TestCase):
    def test_leadership_leaves_a_slow_disk_and_returns_when_it_is_fast_again(self):
        with Cluster(disk_faults=True, settings=STEADY) as cluster:
            cluster.wait_ready()
            cluster.disks[1].sync_delay_ms = 1800
            wait_for("another leader", lambda: send(cluster, 1) and cluster.leader(GROUP) in (2, 3))
            cluster.wait_for_status("disk slow")
            wait_for("the reason", lambda: cluster.field(1, "elections")[0]["reason"] == "diskSlow")
            cluster.disks[1].sync_delay_ms = 0
            wait_for("node 1 to lead again", lambda: cluster.leader(GROUP) == 1, 60)

    def test_slow_followers_and_equally_slow_disks_cause_no_election(self):
        with Cluster(groups=1, disk_faults=True, settings=STEADY) as cluster:
            cluster.wait_ready()
            term = cluster.field(1, "term")
            cluster.disks[3].sync_delay_ms = 400
            wait_for("the cause", lambda: send(cluster, 1) and
                     cluster.field(3, "fault") == "disk slow")
            cluster.cli("node", "ready", cluster.address(3, GROUP))
            for disk in cluster.disks.values():
                disk.sync_delay_ms = 400
            for _ in range(10):
                self.assertTrue(send(cluster, 1))
            self.assertEqual((cluster.leader(GROUP), cluster.field(1, "term")), (1, term))
            wait_for("no replica to be blamed",
                     lambda: not any(cluster.field(node, "fault") for node in cluster.nodes))

    def test_pauses_of_a_process_are_not_blamed_on_its_disk(self):
        with Cluster(groups=1, disk_faults=True, settings=STEADY) as cluster:
            cluster.wait_ready()
            cluster.disks[3].sync_delay_ms = 20  # Each pause falls into a sync.
            process = cluster.processes["node-3"]
            for _ in range(10):
                process.send_signal(signal.SIGSTOP)
                try:
                    self.assertTrue(send(cluster, 1))
                    time.sleep(0.4)
                finally:
                    process.send_signal(signal.SIGCONT)
                time.sleep(0.01)
            self.assertNotIn("much slower", cluster.log(3))
