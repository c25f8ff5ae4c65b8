"""A disk that fills up: messages are refused before anything breaks, decisions are still taken, and
everything goes on by itself when there is room again."""

import contextlib
import json
import os
import unittest

import pytest

from tests.integration.cluster import Cluster, wait_for
from tests.integration.remoting import messages, pull, read_queue, send_fields
from tests.integration.small_disk import MIB, SmallDisk
from tests.testkit.clients.halves import decide, send_half
from tests.testkit.clusters.rounds import wait_rounds

SEGMENT = 64 * MIB


class FullDisk(unittest.TestCase):
    def test_writes_stop_in_time_and_resume(self):
        reserve = 64 * MIB
        cluster = Cluster(nodes=1, groups=1,
                          settings={"diskReserveSize": reserve, "metadataPortOffset": 0})
        with SmallDisk(os.path.join(cluster.directory, "small"), "400m") as disk:
            cluster.settings["storePathRootDir"] = os.path.join(disk.place, "node")
            with cluster:
                cluster.wait_ready()
                with cluster.connect("broker-a") as connection:
                    self.fill_and_empty(cluster, connection, disk, reserve)
                cluster.stop(1)

    def fill_and_empty(self, cluster, connection, disk, reserve):
        connection.invoke(310, send_fields("T", 0, {}), b"before")
        half = send_half(connection, "U1", "T")
        wait_for_reserve(disk)
        ballast = disk.fill(leave=reserve // 2)

        def refused():
            frame = connection.invoke(310, send_fields("T", 0, {}), b"x", expect=None)
            return frame.code == 14 and "disk" in frame.remark

        wait_for("sends to be refused with 14", refused)
        self.assertIn("disk nearly full", cluster.log(1))
        decide(connection, half, 8)  # What was begun can be ended.
        os.remove(ballast)

        def taken():
            return connection.invoke(
                310, send_fields("T", 0, {}), b"after", expect=None).code == 0

        wait_for("sends to be taken again", taken)
        bodies = [m.body for m in read_queue(connection, "T", 0)]
        self.assertEqual(bodies[0], b"before")
        self.assertIn(b"U1", bodies)
        self.assertEqual(bodies[-1], b"after")

    def test_a_leader_without_room_hands_over_to_one_with_room(self):
        """Only what no member has room for is refused."""
        reserve = 64 * MIB
        cluster = Cluster(groups=1, settings={"leaderBalanceDelayMs": 0})
        with SmallDisk(os.path.join(cluster.directory, "small"), "400m") as disk:
            cluster.node_settings[1] = {"storePathRootDir": os.path.join(disk.place, "node"),
                                        "diskReserveSize": reserve}
            with cluster:
                cluster.wait_ready()
                wait_for_reserve(disk)
                if cluster.leader("broker-a") != 1:
                    cluster.transfer("broker-a", 1)
                    wait_for("node 1 to lead", lambda: cluster.leader("broker-a") == 1)
                with cluster.connect("broker-a", 1) as connection:
                    ballast = disk.fill(leave=reserve // 2)
                    cluster.wait_leader("broker-a", other_than=1)
                    connection.send(send_fields("T", 0, {}), b"taken elsewhere")
                    self.assertIn("disk nearly full", cluster.log(1))
                    os.remove(ballast)
                    wait_for("room again", lambda: "disk has free space again" in cluster.log(1))


class BrimfulDisk(unittest.TestCase):
    """Nothing is left at all: somebody else took it."""

    def test_decisions_go_on_from_the_reserve(self):
        settings = {"diskReserveSize": 64 * MIB, "checkpointSize": 65536}
        cluster = Cluster(nodes=1, groups=1, settings=settings)
        with SmallDisk(os.path.join(cluster.directory, "small"), "500m") as disk:
            cluster.settings["storePathRootDir"] = os.path.join(disk.place, "node")
            with cluster:
                cluster.wait_ready()
                with cluster.connect("broker-a") as connection:
                    self.decide_all(cluster, connection, disk)
                self.assertEqual(cluster.stop(1), 0)

    def decide_all(self, cluster, connection, disk):
        halves = [send_half(connection, f"U{i}", "T") for i in range(20)]
        put_topic(connection, "wide", 1, queues=1024)
        wait_for_reserve(disk)
        ballast = disk.fill()
        wait_for("sends to be refused", lambda: self.is_refused(connection))
        # Enough of state to make the store write to the disk: 8 KB for each group's offsets.
        for number in range(20000):
            connection.invoke(15, {"consumerGroup": f"g{number}", "topic": "wide",
                                   "queueId": "1023", "commitOffset": "0"})
            if number % 100 == 0 and "checkpoints wait" in cluster.log(1):
                break
        self.assertIn("checkpoints wait", cluster.log(1))
        for half in halves:
            decide(connection, half, 8)
        connection.invoke(215, {"topic": "wide"})
        bodies = [m.body for m in read_queue(connection, "T", 0)]
        self.assertEqual(bodies, [f"U{i}".encode() for i in range(20)])
        os.remove(ballast)
        wait_for("sends to be taken again", lambda: not self.is_refused(connection))
        wait_for("the store to have room", lambda: "store has free space again" in cluster.log(1))

    def test_old_messages_make_room_for_new_ones(self):
        """Twice what the disk holds is sent to it."""
        settings = {"cleanFileForciblyEnable": "true", "diskSpaceCleanForciblyRatio": 60,
                    "diskReserveSize": 64 * MIB, "checkpointIntervalMs": 200}
        cluster = Cluster(nodes=1, groups=1, settings=settings)
        with SmallDisk(os.path.join(cluster.directory, "small"), "800m") as disk:
            cluster.settings["storePathRootDir"] = os.path.join(disk.place, "node")
            with cluster:
                cluster.wait_ready()
                with cluster.connect("broker-a") as connection:
                    for number in range(1600):
                        self.send_until_taken(connection, number)
                    # Retention lags behind the sends, and deletes until it reaches its ratio.
                    wait_for("retention to catch up", lambda: disk.free() > 800 * MIB * 0.4)
                    wait_rounds(cluster, "retention", 3)
                    first = int(pull(connection, "T", 0, 0).fields["minOffset"])
                    self.assertGreater(first, 600)
                    for number in (first, 1599):
                        frame = pull(connection, "T", 0, number, count=1)
                        self.assertTrue(messages(frame.body)[0].body.startswith(
                            f"{number} ".encode()))
                self.assertEqual(cluster.stop(1), 0)
                cluster.start(1)
                cluster.wait_ready()
                with cluster.connect("broker-a") as connection:
                    self.assertGreaterEqual(
                        int(pull(connection, "T", 0, 0).fields["minOffset"]), first)

    @pytest.mark.long
    def test_a_trim_finds_space_for_its_checkpoint(self):
        self.outrun_retention(3)

    @pytest.mark.long
    def test_fast_sends_to_one_group_leave_the_space_for_relocation(self):
        self.outrun_retention(1)

    def outrun_retention(self, count):
        """Retention must first move day-long delays into the stores of `count` broker groups."""
        cluster = Cluster(nodes=1, groups=count, settings={
            "cleanFileForciblyEnable": "true", "diskSpaceCleanForciblyRatio": 70,
            "diskReserveSize": 16 * MIB})
        body = os.urandom(MIB)
        with SmallDisk(os.path.join(cluster.directory, "small"), "1600m") as disk:
            cluster.settings["storePathRootDir"] = os.path.join(disk.place, "node")
            with cluster, contextlib.ExitStack() as stack:
                cluster.wait_ready()
                groups = [stack.enter_context(cluster.open(cluster.address(1, group), 60))
                          for group in cluster.group_names]
                for number in range(201):
                    groups[number % count].send(send_fields("Later", 0, {"TIMER_DELAY_SEC": 86400}),
                                            body)
                for number in range(2100):
                    groups[number % count].send(send_fields("T", 0, {}), body, seconds=60)
                for group in cluster.group_names:
                    self.assertEqual(cluster.status(1, group)["counters"]["delayedWaiting"],
                                     201 // count)

    def send_until_taken(self, connection, number):
        body = f"{number} ".encode().ljust(MIB)

        def taken():
            answer = connection.invoke(310, send_fields("T", 0, {}), body, expect=None)
            self.assertIn(answer.code, (0, 14), answer.remark)
            return answer.code == 0

        wait_for("a message to be taken", taken)

    def is_refused(self, connection):
        answer = connection.invoke(310, send_fields("V", 0, {}), b"x", expect=None)
        self.assertIn(answer.code, (0, 14))
        return answer.code == 14

    def test_a_follower_waits_for_room_and_catches_up(self):
        cluster = Cluster(groups=1, settings={"leaderBalanceDelayMs": 0})
        with SmallDisk(os.path.join(cluster.directory, "small"), "300m") as disk:
            cluster.node_settings[3] = {"storePathRootDir": os.path.join(disk.place, "node")}
            with cluster:
                cluster.wait_ready()
                if cluster.leader("broker-a") == 3:
                    cluster.transfer("broker-a", 1)
                    cluster.wait_leader("broker-a", other_than=3)
                wait_for_reserve(disk)
                disk.fill()
                with cluster.connect("broker-a") as connection:
                    while self.room(cluster, 3) != "none":
                        for _ in range(10):
                            connection.send(send_fields("T", 0, {}), bytes(MIB))
                    connection.send(send_fields("T", 0, {}), b"meanwhile")
                # It still serves what it has.
                with cluster.connect("broker-a", 3) as connection:
                    self.assertEqual(pull(connection, "T", 0, 0).code, 0)
                disk.resize("2g")
                last = cluster.status(1, "broker-a")["commitIndex"]
                wait_for("the follower to catch up", lambda: self.applied(cluster, 3) >= last, 60)
                wait_for("a reserve again", lambda: self.room(cluster, 3) == "fine")

    def test_a_late_member_without_room_for_a_copy_goes_on_with_what_it_has(self):
        settings = {"logSizeMax": 2 * SEGMENT, "checkpointIntervalMs": 200,
                    "leaderBalanceDelayMs": 0}
        cluster = Cluster(groups=1, settings=settings)
        with SmallDisk(os.path.join(cluster.directory, "small"), "600m") as disk:
            cluster.node_settings[3] = {"storePathRootDir": os.path.join(disk.place, "node")}
            with cluster:
                cluster.wait_ready()
                wait_for_reserve(disk)
                cluster.kill(3)
                with cluster.connect("broker-a") as connection:
                    for _ in range(6 * 62):
                        connection.send(send_fields("T", 0, {}), bytes(MIB))
                wait_for("a cut log", lambda: cluster.status(cluster.wait_leader("broker-a"),
                                                             "broker-a")["logFirstPosition"] > 0)
                ballast = disk.fill(leave=SEGMENT + SEGMENT // 2)
                cluster.start(3)
                wait_for("a word on the room", lambda: "no space for a resync" in cluster.log(3))
                wait_for("it to go on", lambda: cluster.status(3, "broker-a"))
                self.assertFalse(os.path.exists(os.path.join(disk.place, "node", "broker-a",
                                                             "copy")))
                os.remove(ballast)
                self.assertEqual(cluster.stop(3), 0)
                cluster.start(3)
                last = cluster.status(cluster.leader("broker-a"), "broker-a")["commitIndex"]
                wait_for("it to be whole", lambda: self.applied(cluster, 3) >= last, 60)

    def room(self, cluster, node):
        status = cluster.status(node, "broker-a")
        return status and status["logRoom"]

    def applied(self, cluster, node):
        status = cluster.status(node, "broker-a")
        return status["appliedIndex"] if status else 0

    def test_a_leader_without_any_room_hands_over(self):
        """The others have none for messages, but their logs have."""
        cluster = Cluster(groups=1, settings={"leaderBalanceDelayMs": 0})
        with (SmallDisk(os.path.join(cluster.directory, "small"), "500m") as disk,
              SmallDisk(os.path.join(cluster.directory, "others"), "1g") as others):
            cluster.node_settings[1] = {"storePathRootDir": os.path.join(disk.place, "node"),
                                        "diskReserveSize": 64 * MIB}
            for node in (2, 3):
                cluster.node_settings[node] = {
                    "storePathRootDir": os.path.join(others.place, f"node-{node}"),
                    "diskReserveSize": 1024 * MIB}
            with cluster:
                cluster.wait_ready()
                wait_for("node 1 to lead", lambda: cluster.leader("broker-a") == 1)
                with cluster.connect("broker-a", 1) as connection:
                    # Up to shortly before the end of the first segment, and no reserve.
                    for _ in range(63):
                        connection.send(send_fields("T", 0, {}), bytes(MIB - 4096))
                    os.remove(wait_for_reserve(disk))
                    disk.fill()
                    put = self.use_up_the_segment(cluster, connection)
                self.assertTrue(cluster.running(1))
                disk.resize("2g")
                wait_for("node 1 to lead again", lambda: cluster.leader("broker-a") == 1)
                with cluster.connect("broker-a") as connection:
                    connection.send(send_fields("T", 0, {}), b"taken again")
                last = cluster.status(cluster.leader("broker-a"), "broker-a")["commitIndex"]
                wait_for("node 1 to catch up", lambda: self.applied(cluster, 1) >= last, 60)
                found = [self.last_put(cluster, node) for node in cluster.nodes]
                self.assertEqual(len(set(found)), 1)
                self.assertGreaterEqual(found[0], put)

    def last_put(self, cluster, node):
        with cluster.connect("broker-a", node) as connection:
            config = json.loads(connection.invoke(351, {"topic": "more"}).body)
        return config["topicSysFlag"]

    def use_up_the_segment(self, cluster, connection):
        """Changes of a topic, 1 KB each, until node 1 leads no more; the last one acknowledged."""
        done = 0
        for number in range(1, 240000):
            answer = put_topic(connection, "more", number)
            if answer.code == 0:
                done = number
            # Perhaps none is refused: node 1 forwards them to who leads next.
            if (answer.code != 0 or number % 50 == 0) and cluster.leader("broker-a") not in (None, 1):
                return done
        raise AssertionError("node 1 never has to wait for room")


def wait_for_reserve(disk):
    """Space that the log keeps for itself, taken soon after the start."""
    reserve = os.path.join(disk.place, "node", "broker-a", "log", "reserve")
    wait_for("the reserve to be made", lambda: os.path.exists(reserve))
    return reserve


def put_topic(connection, name, number, queues=1):
    """With an attribute of 1 KB. The topic's system flag is the number."""
    fields = {"topic": name, "defaultTopic": "TBW102", "readQueueNums": str(queues),
              "writeQueueNums": str(queues), "perm": "6", "topicFilterType": "SINGLE_TAG", "order": "false",
              "topicSysFlag": str(number), "attributes": f"+unique.key.window={1:01024}"}
    return connection.invoke(17, fields, expect=None)


if __name__ == "__main__":
    unittest.main()
