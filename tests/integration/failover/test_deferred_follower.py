"""A follower whose entries a busy leader defers still counts as caught up."""

import subprocess
import unittest

import pytest

from tests.testkit.cluster import Cluster, wait_for

GROUP = "broker-a"


class DeferredFollower(unittest.TestCase):
    @pytest.mark.long
    def test_leadership_returns_to_a_slower_preferred_node_under_load(self):
        cluster = self.enterContext(Cluster(groups=1, disk_faults=True))
        cluster.wait_ready()
        cluster.create_topic("Load", 1)
        load = subprocess.Popen(
            [cluster.cli_program, "bench", "send", "-T", "Load", "-r", "500", "-s", "600", "-n",
             cluster.namesrv], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(load.wait)
        self.addCleanup(load.kill)
        wait_for("the load", lambda: cluster.field(1, "lastIndex") > 200)
        cluster.disks[1].sync_delay_ms = 20
        term = cluster.field(1, "term")
        cluster.transfer(GROUP, 2)
        wait_for("node 1 to lead again",
                 lambda: cluster.leader(GROUP) == 1 and cluster.field(1, "term") >= term + 2)
        self.assertIsNone(load.poll())
