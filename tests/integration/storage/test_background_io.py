"""Background work that gives way to the log still finishes."""

import glob
import itertools
import os
import shutil
import subprocess
import threading
import unittest

import pytest

from tests.integration.remoting import read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.sizes import MIB

GROUP = "broker-a"


class UnderSteadyLoad(unittest.TestCase):
    def keep_under_pressure(self, cluster):
        """Small sends go on, and every disk alternates between quick and slow syncs."""
        load = subprocess.Popen(
            [cluster.cli_program, "bench", "send", "-T", "Load", "-r", "300", "-s", "900", "-n",
             cluster.namesrv], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(load.wait)
        self.addCleanup(load.kill)
        ending = threading.Event()

        def jitter():
            for delay_ms in itertools.cycle((0, 10)):
                for disk in cluster.disks.values():
                    disk.sync_delay_ms = delay_ms
                if ending.wait(0.1):
                    return

        thread = threading.Thread(target=jitter)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(ending.set)
        return load

    @pytest.mark.long
    def test_packing_flushes_cold_reads_a_resync_and_a_scrub_finish(self):
        cluster = self.enterContext(Cluster(
            groups=1, disk_faults=True, settings={"logSizeMax": 128 * MIB, "logScrubRate": 200}))
        cluster.wait_ready()
        cluster.create_topic("Load", 1)
        cluster.cli("topic", "create", "Kept", "-q", "1", "--retention", "unlimited")
        load = self.keep_under_pressure(cluster)
        bodies = [os.urandom(MIB) for _ in range(200)]
        with cluster.connect(GROUP) as leader:
            for body in bodies:
                leader.send(send_fields("Kept", 0, {}), body)

        for node in cluster.nodes:
            wait_for("a trim behind packs", lambda n=node: cluster.field(n, "firstIndex") > 1, 120)
            self.assertTrue(glob.glob(cluster.data(node, GROUP, "store", "*.blob")))
        self.assertGreater(cluster.field(1, "backgroundWaitMs"), 0)
        wait_for("a scrub of packs", lambda: cluster.field(1, "storeScrubbedBytes") > 16 * MIB, 120)

        cluster.kill(3)
        shutil.rmtree(cluster.data(3, GROUP))
        cluster.start(3)
        reached = cluster.field(1, "appliedIndex")
        wait_for("the resync", lambda: cluster.field(3, "appliedIndex") >= reached, 120)
        for node in 1, 3:
            with cluster.connect(GROUP, node) as replica:
                got = [message.body for message in read_queue(replica, "Kept", 0)]
            self.assertTrue(list(dict.fromkeys(got)) == bodies)  # A retry may be stored twice.
        self.assertIsNone(load.poll())
