"""One node's wall clock deletes nothing, expires nothing and fires nothing."""

import time
import unittest

from tests.integration.remoting import pull, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.filling import GROUP, STEADY, deleted, fill
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.tier import by_tier

HOUR = 3600
DAY = 24 * HOUR
# A segment is deleted once it has been too old for a sixtieth of this, at most a minute.
SETTINGS = {**STEADY, "fileReservedTimeMs": by_tier(180, 72 * HOUR) * 1000}
DOUBT_SECONDS = by_tier(3, 60)


def store_everything(cluster):
    """Three segments, a message that is delayed by a day, and a pending half message."""
    fill(cluster, 33)
    with cluster.connect(GROUP) as connection:
        connection.send(send_fields("Later", 0, {"TIMER_DELAY_SEC": DAY}), b"tomorrow")
        connection.send({**send_fields("Later", 0, {
            "TRAN_MSG": "true", "PGROUP": "P", "UNIQ_KEY": "B2"}), "f": "4"}, b"half")


def store_time_error(cluster):
    """Seconds by which a new message's store time is ahead of the true time."""
    with cluster.connect(GROUP) as connection:
        offset = int(connection.send(send_fields("T", 1, {}), b"now").fields["queueOffset"])
        body = pull(connection, "T", 1, offset, count=1).body
    return int.from_bytes(body[56:64], "big") / 1000 - time.time()


def counters(cluster):
    return cluster.field(cluster.wait_leader(GROUP), "counters")


class WrongClock(unittest.TestCase):
    def assert_nothing_happens(self, cluster):
        wait_rounds(cluster, "retention", DOUBT_SECONDS + 3)
        state = counters(cluster)
        self.assertEqual((deleted(cluster), state["delayedFired"], state["expirations"]), (0, 0, 0))

    def test_a_group_follows_the_majority_of_its_clocks(self):
        with Cluster(disk_faults=True, settings=SETTINGS) as cluster:
            cluster.wait_ready()
            store_everything(cluster)
            cluster.disks[1].clock_offset_s = 4 * DAY
            self.assert_nothing_happens(cluster)
            self.assertLess(abs(store_time_error(cluster)), 30)
            cluster.wait_for_status("clock skew", "the clock of node 1 is ", "ahead of")
            self.assertIn("clock skew", cluster.cli("doctor", expect=None))
            cluster.cli("node", "ready", cluster.address(1, GROUP))

            # It starts with that clock, is elected, and has only one other clock to go by.
            cluster.stop(1)
            cluster.kill(3)
            cluster.start(1)
            wait_for("node 1 to lead", lambda: cluster.leader(GROUP) == 1)
            self.assert_nothing_happens(cluster)
            self.assertLess(abs(store_time_error(cluster)), 30)

            cluster.start(3)
            cluster.disks[1].clock_offset_s = -4 * DAY
            cluster.wait_for_status("the clock of node 1 is ", "behind")
            self.assertLess(abs(store_time_error(cluster)), 30)

            cluster.disks[1].clock_offset_s = 0
            wait_for("agreement",
                     lambda: "skew" not in cluster.cli("cluster", "status", expect=None))
            cluster.disks[2].clock_offset_s = cluster.disks[3].clock_offset_s = 4 * DAY
            wait_for("the delay", lambda: counters(cluster)["delayedFired"] == 1)
            wait_for("retention", lambda: deleted(cluster), 90)

    def test_a_single_node_does_not_take_a_step_of_its_clock_for_age(self):
        with Cluster(nodes=1, groups=1, disk_faults=True, settings=SETTINGS) as cluster:
            cluster.wait_ready()
            store_everything(cluster)
            cluster.disks[1].clock_offset_s = 4 * DAY
            self.assert_nothing_happens(cluster)
            cluster.wait_for_status("clock skew")

            # After a restart it cannot tell a wrong clock from downtime.
            cluster.restart()
            wait_for("the delay", lambda: counters(cluster)["delayedFired"] == 1)
            wait_rounds(cluster, "retention", DOUBT_SECONDS + 3)
            self.assertEqual((deleted(cluster), counters(cluster)["expirations"]), (0, 0))

            cluster.disks[1].clock_offset_s = 0
            cluster.restart()
            cluster.wait_for_status("the log's time is 3d 23h")
            with cluster.connect(GROUP) as connection:
                due = int((time.time() + HOUR) * 1000)
                connection.send(send_fields("Later", 0, {"TIMER_DELIVER_MS": due}), b"in an hour")
            self.assertEqual(counters(cluster)["delayedWaiting"], 1)
