"""Data and running clusters of all earlier releases move to this build."""

import json
import time
import unittest

import pytest

from tests.integration.remoting import message_position, read_queue, send_fields
from tests.testkit.clients.operations import call, end, pop, send_half
from tests.testkit.cluster import FEATURE_LEVEL, Cluster, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.upgrading import Sender, levels, state_hashes
from tests.testkit.codes import Request
from tests.testkit.sizes import MIB

OFFSET = {"consumerGroup": "Pull", "topic": "T", "queueId": "0"}


def takes_lock(connection, client):
    queue = {"topic": "T", "brokerName": "broker-a", "queueId": 0}
    body = json.dumps({"consumerGroup": "Ordered", "clientId": client, "mqSet": [queue]})
    return bool(
        json.loads(connection.invoke(Request.LOCK_BATCH_MQ, {}, body.encode()).body)["lockOKMQSet"])


class Upgrade:
    """Mixed into a test case of one release, named by its feature level."""

    def old_cluster(self, **options):
        """A cluster that starts the released broker, and the path of this build's."""
        old = released.program("raftmq-broker", self.level)
        cluster = Cluster(secured=self.secured, **options)
        cluster.level = self.level
        new, cluster.broker_program = cluster.broker_program, old
        return cluster, new

    def store_more(self, cluster):
        """Stores what this release added; returns a function that checks it after the upgrade."""
        return lambda: None

    def test_a_rolling_upgrade_and_a_rollback_under_load_lose_nothing(self):
        cluster, new = self.old_cluster()
        old = cluster.broker_program
        senders = [Sender(cluster, group) for group in cluster.group_names]

        def all_groups_take_writes():
            counts = {sender: len(sender.acknowledged) for sender in senders}
            wait_for("sends", lambda: all(len(s.acknowledged) > n + 10 for s, n in counts.items()))

        def restart(node, program):
            self.assertEqual(cluster.stop(node), 0)
            all_groups_take_writes()
            cluster.broker_program = program
            cluster.start(node)
            cluster.wait_ready()
            all_groups_take_writes()

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            for sender in senders:
                self.addCleanup(sender.stopping.set)
                sender.start()
            for node, program in ((1, new), (2, new), (1, old), (3, new)):
                restart(node, program)
                self.assertEqual(levels(cluster), {self.level})
            restart(1, new)
            wait_for("the new feature level", lambda: levels(cluster) == {FEATURE_LEVEL})
            all_groups_take_writes()
            for sender in senders:
                sender.stopping.set()
                sender.join()
                with cluster.connect(sender.group) as connection:
                    stored = {message.body for message in read_queue(connection, "T", 0)}
                self.assertEqual(set(sender.acknowledged) - stored, set())

            cluster.stop(3)
            cluster.broker_program = old
            cluster.start(3)
            cluster.expect_failure(3)
            wait_for("a rejection", lambda: "below the group's feature level" in cluster.log(1)
                     or "a later release of raftmq wrote this data" in cluster.log(3))

    def test_its_data_opens_whole(self):
        cluster, new = self.old_cluster(nodes=1, groups=1, settings={
            "logSizeMax": 128 * MIB, "checkpointIntervalMs": 200, "recallMessageEnable": "true",
            "lockMaxLiveTime": 600000})
        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            with cluster.connect("broker-a") as connection:
                for _ in range(70):
                    connection.send(send_fields("Ballast", 0, {}), bytes(3 * MIB))
                wait_for("a trimmed log", lambda: cluster.status(1, "broker-a")["firstIndex"] > 1)
                connection.send(send_fields("T", 0, {"KEYS": "key"}), b"plain")
                popped = json.loads(cluster.cli("message", "pop", "T", "Pop", "-o", "json",
                                                "--invisible-ms", "600000"))
                fields = send_fields("T", 1, {"TRAN_MSG": "true", "PGROUP": "P", "UNIQ_KEY": "H"})
                half = connection.send({**fields, "f": "4"}, b"half").fields
                tomorrow = {"TIMER_DELIVER_MS": int(time.time() + 86400) * 1000, "UNIQ_KEY": "D"}
                timer = connection.send(send_fields("T", 3, tomorrow), b"tomorrow").fields
                connection.invoke(Request.UPDATE_CONSUMER_OFFSET, {**OFFSET, "commitOffset": "1"})
                self.assertTrue(takes_lock(connection, "holder"))
                connection.send(send_fields("T", 2, {"TIMER_DELAY_MS": 2000}), b"soon")
            check_more = self.store_more(cluster)
            cluster.stop(1)
            cluster.broker_program = new
            cluster.settings["featureLevelMax"] = self.level
            cluster.start(1)
            self.assertEqual(levels(cluster), {self.level})
            cluster.kill(1)
            del cluster.settings["featureLevelMax"]
            cluster.start(1)
            wait_for("the new feature level", lambda: levels(cluster) == {FEATURE_LEVEL})

            self.assertIn("plain", cluster.cli("message", "query", "T", "key", "-o", "json"))
            cluster.cli("message", "ack", "T", "Pop", popped[0]["handle"])
            with cluster.connect("broker-a") as connection:
                self.assertEqual(connection.invoke(Request.QUERY_CONSUMER_OFFSET,
                                                   OFFSET).fields["offset"], "1")
                self.assertFalse(takes_lock(connection, "other"))
                connection.invoke(Request.RECALL_MESSAGE, {"producerGroup": "P", "topic": "T",
                                                           "recallHandle": timer["recallHandle"]})
                connection.invoke(Request.END_TRANSACTION, {
                    "producerGroup": "P", "tranStateTableOffset": half["queueOffset"],
                    "commitLogOffset": str(message_position(half["msgId"])),
                    "commitOrRollback": "8", "msgId": "H"})
                wait_for("the delayed message", lambda: read_queue(connection, "T", 2))
                self.assertEqual([[m.body for m in read_queue(connection, "T", q)]
                                  for q in range(4)], [[b"plain"], [b"half"], [b"soon"], []])
            check_more()
            self.assertNotIn("ERROR", cluster.log(1))

    def test_its_cli_works_with_this_build(self):
        with Cluster(secured=self.secured) as cluster:
            cluster.cli_program = released.program("raftmq", self.level)
            cluster.wait_ready()
            wait_for("a healthy cluster", lambda: json.loads(
                cluster.cli("cluster", "status", "-o", "json", expect=None))[0]["healthy"])
            cluster.create_topic("T")
            cluster.cli("message", "send", "T", "hello", "--keys", "key")
            self.assertIn("hello", cluster.cli("message", "query", "T", "key", "-o", "json"))
            with cluster.connect("broker-a") as connection:
                position = send_half(connection, "T", "H", b"half")["commitLogOffset"]
                self.assertIn("pending", cluster.cli("txn", "list"))
                cluster.cli("txn", "commit", f"broker-a:{position}")
                wait_for("the commit", lambda: b"half" in [
                    message.body for message in read_queue(connection, "T", 0)])
            cluster.cli("txn", "show", "broker-a:1", expect=3)


class FromFirstRelease(Upgrade, unittest.TestCase):
    level = 1
    secured = False


class FromSecondRelease(Upgrade, unittest.TestCase):
    level = 2
    secured = True

    def store_more(self, cluster):
        cluster.create_topic("More", 1)
        cluster.add_user("reader", "Sub", "Topic:More", "Group:Fifo")
        with cluster.connect("broker-a") as connection:
            claimed = send_half(connection, "More", "claimed", b"first")
            end(connection, claimed, check=True)
            wait_for("the commit", lambda: read_queue(connection, "More", 0))
            connection.send(send_fields("More", 0, {}), b"second")
            (first,) = pop(connection, "Fifo", "More", order=True)

        def check():
            with Signed(cluster.address(1, "broker-a"), "reader") as reader:
                self.assertEqual(pop(reader, "Fifo", "More", order=True), [])
                call(reader, Request.ACK_MESSAGE, **first.receipt)
                self.assertEqual([m.body for m in pop(reader, "Fifo", "More", order=True)],
                                 [b"second"])
                self.assertFalse(reader.allowed(Request.SEND_MESSAGE_V2, send_fields("More", 0, {}),
                                                b"denied"))
            with cluster.connect("broker-a") as connection:
                end(connection, claimed, check=True)
                self.assertEqual(len(read_queue(connection, "More", 0)), 2)

        return check

    @pytest.mark.long
    def test_a_full_schedule_of_delays_moves_into_the_store_and_fires_once(self):
        cluster, new = self.old_cluster(groups=1)

        def counters():
            # A new leader first applies what it lacks, which can be most of the million.
            return cluster.status(cluster.wait_leader("broker-a", seconds=600),
                                  "broker-a")["counters"]

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T", 1)
            due_ms = int(time.time() + 240) * 1000
            while (waiting := counters()["delayedWaiting"]) < 1_000_000:
                cluster.cli("bench", "send", "-T", "T", "-S", "1", "-c", "2", "-d", "256",
                            "-w", "0", "-s", "5", "--deliver-at", str(due_ms), expect=None)
            cluster.broker_program = new
            for node in cluster.nodes:
                self.assertEqual(cluster.stop(node), 0)
                cluster.start(node)
                cluster.wait_ready(120)
            wait_for("the new feature level", lambda: levels(cluster) == {FEATURE_LEVEL})
            with cluster.connect("broker-a") as connection:
                connection.send(send_fields("T", 0, {"TIMER_DELIVER_MS": due_ms}), b"one more")
            cluster.kill(cluster.wait_leader("broker-a"))
            wait_for("all to fire", lambda: counters()["delayedWaiting"] == 0, 600)
            with cluster.connect("broker-a") as connection:
                end_offset = call(connection, Request.GET_MAX_OFFSET, topic="T",
                                  queueId=0).fields["offset"]
            self.assertEqual(int(end_offset), waiting + 1)

    def test_its_pops_are_released_at_level_3(self):
        cluster, new = self.old_cluster(groups=1, settings={"checkpointIntervalMs": 200})

        def connect():
            return Signed(cluster.address(cluster.wait_leader("broker-a"), "broker-a"), "reader")

        def restart(*nodes):
            cluster.broker_program = new
            for node in nodes:
                self.assertEqual(cluster.stop(node), 0)
                cluster.start(node)
                cluster.wait_ready()
                self.assertEqual(len(state_hashes(cluster, "broker-a")), 1)

        def release(message):
            with Signed(cluster.address(2, "broker-a"), "reader") as follower:
                call(follower, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=0,
                     undelivered=True, **message.receipt)

        def take(group, **fields):
            with connect() as reader:
                return pop(reader, group, "T", maxMsgNums=2, order=group == "Fifo", **fields)

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            cluster.add_user("reader", "Sub", "Topic:T", "Group:*")
            with cluster.connect("broker-a") as connection:
                for body in b"first", b"second":
                    connection.send(send_fields("T", 0, {}), body)
            held = {group: take(group) for group in ("Plain", "Fifo")}

            restart(1)  # This build leads, and the released one applies what it proposes.
            self.assertEqual(levels(cluster), {2})
            for message in take("Mixed"):
                release(message)
            held["Mixed"] = wait_for("a second pop", lambda: take("Mixed"))
            self.assertEqual([message.retries for message in held["Mixed"]], [1, 1])
            self.assertEqual(len(state_hashes(cluster, "broker-a")), 1)

            restart(2)
            cluster.level = 3
            restart(3)
            for messages in held.values():
                for message in messages:
                    release(message)
            restart(1)
            self.assertEqual(
                {group: [(m.body, m.retries) for m in take(group)] for group in held},
                {group: [(b"first", retries), (b"second", retries)]
                 for group, retries in (("Plain", 0), ("Fifo", 0), ("Mixed", 1))})
            self.assertEqual(len(state_hashes(cluster, "broker-a")), 1)


class FromThirdRelease(Upgrade, unittest.TestCase):
    """Its own features are in test_upgrade_features.py."""

    level = 3
    secured = True

    def store_more(self, cluster):
        self.check_that_no_edit_lifts_a_deny(cluster)
        return FromSecondRelease.store_more(self, cluster)

    def check_that_no_edit_lifts_a_deny(self, cluster):
        """That release keeps one entry for a resource."""
        cluster.add_user("limited", "Pub,Sub", "Topic:*")
        cluster.cli("acl", "deny", "limited", "Sub", "Topic:T")
        for line in ("deny limited Pub topic:T", "deny limited Pub Topic:T --dry-run",
                     "grant limited Get Topic:U Topic:T", "deny limited Sub Topic:T -s 10.0.0.1"):
            self.assertIn("would lift", cluster.cli("acl", *line.split(), expect=1))
        cluster.cli("acl", "grant", "--add", "limited", "Get", "Topic:*", expect=1)
        self.assertIn("Pub,Sub", cluster.cli("acl", "list", "limited"))
        for line in ("deny limited Pub Topic:T --default", "deny limited pub,sub Topic:T",
                     "grant limited All Topic:T"):
            cluster.cli("acl", *line.split())
