"""A node that starts on a completely full disk waits, says so, and goes on when there is space."""

import os
import unittest

from tests.integration.remoting import read_queue, send_fields
from tests.integration.small_disk import MIB, SmallDisk
from tests.testkit.cluster import Cluster, wait_for

GROUP = "broker-a"
WAITS = "disk full, waiting for free space"


def wait_healthy(cluster):
    """Three groups and nine replicas."""
    wait_for("a healthy cluster",
             lambda: cluster.cli("cluster", "status", expect=None).count(" ok\n") == 12, 60)


class FullDisk(unittest.TestCase):
    def test_first_start_and_restart(self):
        cluster = Cluster()
        with SmallDisk(os.path.join(cluster.directory, "small"), 700 * MIB) as disk:
            cluster.node_settings[3] = {"storePathRootDir": os.path.join(disk.place, "data")}
            ballast = disk.fill()
            with cluster:
                wait_for("the first start to wait", lambda: WAITS in cluster.log(3))
                self.assertIn(disk.place, cluster.log(3))
                os.remove(ballast)
                wait_healthy(cluster)
                with cluster.connect(GROUP) as connection:
                    connection.send(send_fields("T", 0, {}), b"kept")

                cluster.stop(3)
                disk.fill()
                waited = cluster.log(3).count(WAITS)
                cluster.start(3)
                wait_for("the restart to wait", lambda: cluster.log(3).count(WAITS) >= waited + 3)
                wait_for("the cause in the status",
                         lambda: "disk full" in cluster.cli("cluster", "status", expect=None))
                self.assertEqual(cluster.stop(3), 0)

                cluster.start(3)
                wait_for("the next one to wait", lambda: cluster.log(3).count(WAITS) >= waited + 6)
                os.remove(ballast)
                wait_healthy(cluster)
                with cluster.connect(GROUP, 3) as connection:
                    wait_for("the message", lambda: read_queue(connection, "T", 0))
